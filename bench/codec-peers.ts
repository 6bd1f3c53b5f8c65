// Compares the codec with the npm packages for the same jobs, and checks that its stream reader
// takes linear time.

import { deepStrictEqual } from "node:assert";
import { type Codec, loadCodec } from "ringlet/codec";
import { interleave } from "./interleave.ts";
import type { BenchOptions } from "./options.ts";
import { median } from "./quantile.ts";
import { requirePeer } from "./search-peers.ts";
import { type BenchSection, type Goal, goalAtMost } from "./section.ts";

/** One job, as the codec and as an npm package do it. Both must return the same results. */
interface Race<Input> {
  readonly job: string;
  readonly peer: string;
  readonly inputs: readonly Input[];
  readonly ours: (input: Input) => unknown;
  readonly theirs: (input: Input) => unknown;
  /** The goal for the ratio of the times. */
  readonly goal?: number | undefined;
}

type RedisParser = new (options: {
  returnReply(reply: unknown): void;
  returnError(error: unknown): void;
}) => { execute(chunk: Buffer): void };

const PEERS = "codec-peers";
const KEYS = 1024;
const CHUNK_BYTES = 64 * 1024;
/** The time that the JIT compiler gets for each job. Its threads count as processor time. */
const WARM_UP_MS = 200;
const LARGE_ROUNDS = 3;

export async function codecPeersBench({ repetitions }: BenchOptions): Promise<BenchSection> {
  const codec = loadCodec();
  const goals: Goal[] = [];
  const races: string[][] = [];
  const growth: string[][] = [];

  async function run<Input>({ job, peer, inputs, ours, theirs, goal }: Race<Input>) {
    for (const input of inputs) deepStrictEqual(ours(input), theirs(input));
    const [a, b] = await compare(over(inputs, ours), over(inputs, theirs), repetitions);
    const cell = (nanoseconds: number) => (nanoseconds / inputs.length).toFixed(0);
    races.push([job, peer, cell(a), cell(b), (a / b).toFixed(2)]);
    if (goal !== undefined) goals.push(goalAtMost(`${job}, over ${peer}`, a / b, goal, "×", 2));
  }

  for (const race of hashRaces(codec)) await run(race);
  for (const race of replyRaces(codec)) await run(race);
  for (const [job, argumentsOf] of LARGE_COMMANDS) {
    const [a, b] = readingMs(codec, [argumentsOf(12_500_000), argumentsOf(50_000_000)]);
    growth.push([job, a.toFixed(0), b.toFixed(0), (b / a).toFixed(1)]);
    goals.push(goalAtMost(`a command with ${job}: 50 MB over 12.5 MB`, b / a, 5, "×"));
  }
  return {
    tables: [
      {
        title: "The codec and npm packages, ns",
        columns: ["job", "compared with", "codec", "package", "ratio"],
        rows: races,
      },
      {
        title: "A command that arrives in chunks of 64 KiB, ms",
        columns: ["arguments", "12.5 MB", "50 MB", "ratio"],
        rows: growth,
      },
    ],
    notes: ["The figures are processor time, including garbage collection."],
    goals,
  };
}

const LARGE_COMMANDS: readonly (readonly [string, (bytes: number) => Uint8Array[]])[] = [
  ["one value", (bytes) => [new Uint8Array(bytes)]],
  ["values of 100 bytes", (bytes) => new Array(bytes / 100).fill(new Uint8Array(100))],
];

/** Returns the median processor time for reading each of two commands. */
function readingMs(codec: Codec, commands: readonly Uint8Array[][]): [number, number] {
  const streams = commands.map((args) => chunksOf(codec.writeRequest(["RPUSH", "key", ...args])));
  const samples = streams.map((): number[] => []);
  // The buffers are kept, so that both sizes pay for page faults. Otherwise malloc would reuse the
  // memory of the smaller command, but not that of the larger one, which is above 32 MiB.
  const names: Uint8Array[] = [];
  for (let round = 0; round < LARGE_ROUNDS; round++) {
    for (const [i, chunks] of streams.entries()) {
      const began = processorMs();
      const reader = codec.requestReader();
      for (const chunk of chunks)
        for (const [name] of reader.read(chunk).commands) names.push(name!);
      samples[i]!.push(processorMs() - began);
    }
  }
  deepStrictEqual(names.length, LARGE_ROUNDS * streams.length);
  return [median(samples[0]!), median(samples[1]!)];
}

function hashRaces(codec: Codec): Race<string>[] {
  const slot = requirePeer<(key: string) => number>("cluster-key-slot", PEERS);
  const { murmur2 } = requirePeer<{ murmur2(key: string, seed: number): number }>(
    "murmurhash-js",
    PEERS,
  );
  const { fast1a32 } = requirePeer<{ fast1a32(key: string): number }>("fnv-plus", PEERS);
  const slots = { peer: "cluster-key-slot", ours: codec.keySlot, theirs: slot };
  const hashes = Object.entries({
    slot: slots,
    murmur: {
      peer: "murmurhash-js",
      ours: codec.hasher("murmur"),
      theirs: (key: string) => murmur2(key, Math.imul(0xdeadbeef, key.length)),
    },
    fnv1a_32: { peer: "fnv-plus", ours: codec.hasher("fnv1a_32"), theirs: fast1a32 },
  });
  return [
    ...hashes.flatMap(([name, sides]) => [
      { job: `${name} of 16 characters`, inputs: keysOf("user", 16), goal: 1, ...sides },
      { job: `${name} of 100 characters`, inputs: keysOf("user", 100), ...sides },
    ]),
    { job: "slot of 16 characters, not ASCII", inputs: keysOf("café", 16), ...slots },
  ];
}

/** Returns flat strings, like those that an application has read from a socket. */
function keysOf(prefix: string, length: number): string[] {
  return Array.from({ length: KEYS }, (_, i) =>
    Buffer.from(`${prefix}:${i * 7919}:`.padEnd(length, "x")).toString(),
  );
}

function replyRaces(codec: Codec): Race<Buffer[]>[] {
  const Parser = requirePeer<RedisParser>("redis-parser", PEERS);
  const reader = codec.textReplyReader();
  let replies: unknown[] = [];
  const collect = (reply: unknown) => void replies.push(reply);
  const parser = new Parser({ returnReply: collect, returnError: collect });
  const bulk = (text: string) => `$${Buffer.byteLength(text)}\r\n${text}\r\n`;
  const race = (job: string, stream: string, goal?: number): Race<Buffer[]> => ({
    job,
    goal,
    peer: "redis-parser",
    inputs: new Array(stream.length > CHUNK_BYTES ? 1 : 64).fill(chunksOf(Buffer.from(stream))),
    ours(chunks) {
      for (const chunk of chunks) replies = reader.read(chunk).values;
      return replies;
    },
    theirs(chunks) {
      replies = [];
      for (const chunk of chunks) parser.execute(chunk);
      return replies;
    },
  });
  return [
    race("100 replies of 100 bytes", bulk("v".repeat(100)).repeat(100), 0.6),
    race("an array of 100 × 10 bytes", `*100\r\n${bulk("0123456789").repeat(100)}`, 0.6),
    race("100 replies of 100 bytes, not ASCII", bulk(`é${"v".repeat(98)}`).repeat(100)),
    race("100 integers", ":12345\r\n".repeat(100), 1),
    race("one reply of 100 bytes", bulk("v".repeat(100)), 1.2),
    race("one OK", "+OK\r\n", 1.2),
    race("one integer", ":12345\r\n", 1.2),
    race("one reply of 10 MB, in chunks", bulk("v".repeat(10_000_000))),
  ];
}

function chunksOf(bytes: Uint8Array): Buffer[] {
  const whole = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: Math.ceil(whole.length / CHUNK_BYTES) }, (_, i) =>
    whole.subarray(i * CHUNK_BYTES, (i + 1) * CHUNK_BYTES),
  );
}

type Run = (times: number) => unknown;

function over<Input>(inputs: readonly Input[], call: (input: Input) => unknown): Run {
  return (times) => {
    let last: unknown;
    for (let n = 0; n < times; n++) for (const input of inputs) last = call(input);
    return last;
  };
}

/** Returns the processor time of one run of each side, in nanoseconds. */
async function compare(a: Run, b: Run, repetitions: number): Promise<[number, number]> {
  for (const end = processorMs() + WARM_UP_MS; processorMs() < end;) {
    a(1);
    b(1);
  }
  const sides = [
    { name: "a", run: a },
    { name: "b", run: b },
  ];
  const times = await interleave(sides, repetitions, processorMs);
  return [times.get("a")!, times.get("b")!];
}

function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
