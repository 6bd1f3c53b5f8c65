// Measures a client with a replica: its reads beside ioredis and node-redis's client-side cache, the
// traffic of a change, the time to load, its size, and the cost of many replicas for a member.

import { once } from "node:events";
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { Redis } from "ioredis";
import { build } from "rolldown";
import type { BenchOptions } from "./options.ts";
import { cpuMicroseconds } from "./process-figures.ts";
import { MissingProgramError, type Processes } from "./processes.ts";
import { median } from "./quantile.ts";
import {
  KEYS,
  openReplica,
  READS,
  type ReadName,
  SIDES,
  type Side,
  SORTED,
} from "./replica-data.ts";
import type { ReaderResult } from "./replica-reader.ts";
import { type BenchSection, type Goal, goalAtMost, goalCell } from "./section.ts";
import { freePort, type Server, startRedis, startRinglet, untilReply } from "./servers.ts";

type Command = (string | number)[];

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const VALKEY = pathOf("../valkey-9.1/bin/valkey-server");
const READS_PER_WRITE = 100;
/** The size of the large collections, and the number of keys that a replica loads. */
const LARGE = 100_000;
const FAN_OUT = { replicas: 100, writesPerSecond: 300 } as const;

const random = (limit: number) => Math.floor(Math.random() * limit);
const text = (length: number) => String(Math.random()).repeat(20).slice(0, length);
const times = <Item>(length: number, each: (at: number) => Item) =>
  Array.from({ length }, (_, at) => each(at));

const WRITES: Record<ReadName, () => Command> = {
  GET: () => ["set", `GET:${random(KEYS)}`, text(100)],
  HGETALL: () => ["hset", `HGETALL:${random(KEYS)}`, `field${random(10)}`, text(16)],
  ZRANGE: () => [
    "zadd",
    `ZRANGE:${random(SORTED.keys)}`,
    random(1e6),
    `m${random(SORTED.members)}`,
  ],
};

/** Commands that add an element to a collection of each type. */
const ELEMENTS: Record<string, (at: number) => Command> = {
  hash: (at) => ["hset", "large:hash", `field${at}`, at],
  set: (at) => ["sadd", "large:set", `member${at}`],
  "sorted set": (at) => ["zadd", "large:sorted set", at, `member${at}`],
  list: (at) => ["rpush", "large:list", `item${at}`],
  stream: (at) => ["xadd", "large:stream", "*", "field", at],
};

export async function replicaBench(
  processes: Processes,
  options: BenchOptions,
  say: (line: string) => void,
): Promise<BenchSection> {
  if (!existsSync(VALKEY)) {
    throw new MissingProgramError(
      "replica needs Valkey. Run: micromamba create --prefix ./build/valkey-9.1 --channel conda-forge valkey-server=9.1.0",
    );
  }
  const webPort = await freePort();
  const flags = ["--strict", "all", "--web-listen", `127.0.0.1:${webPort}`];
  const member = await startRinglet(processes, "Ringlet", flags);
  const valkey = await startRedis(processes, VALKEY, ["--loglevel", "nothing"]);
  await untilReply(member, "DBSIZE", /^:0/);
  const [ours, theirs] = [member, valkey].map(({ port }) => new Redis(port, "127.0.0.1")) as [
    Redis,
    Redis,
  ];
  const runs = options.quick ? 1 : options.repetitions;
  const reads = options.quick ? 30_000 : 200_000;
  try {
    for (const server of [ours, theirs]) await fill(server);
    const rows: string[][] = [];
    const products = { ioredis: 1, "node-redis": 1 };
    for (const name of READS) {
      say(`replica: ${name}`);
      const results: Record<Side, ReaderResult[]> = { replica: [], ioredis: [], "node-redis": [] };
      for (let run = 0; run < runs; run++) {
        for (const side of SIDES) {
          const [port, writer] = side === "replica" ? [webPort, ours] : [valkey.port, theirs];
          results[side].push(await measureReads(processes, [side, name, port, reads], writer));
        }
      }
      const of = (side: Side, figure: keyof ReaderResult) =>
        median(results[side].map((result) => result[figure]));
      const share = (side: Side) => `${(100 * of(side, "local")).toFixed(0)}%`;
      for (const side of ["ioredis", "node-redis"] as const) {
        products[side] *= of("replica", "us") / of(side, "us");
      }
      const costs = SIDES.map((side) => of(side, "us").toFixed(1));
      rows.push([name, ...costs, share("replica"), share("node-redis")]);
    }
    const mean = (product: number) => product ** (1 / READS.length);
    say("replica: changes, loading and many replicas");
    const goals: Goal[] = [
      goalAtMost(
        "processor time of a read over that of ioredis",
        mean(products.ioredis),
        0.25,
        "",
        2,
      ),
      goalAtMost("the same over node-redis's cache", mean(products["node-redis"]), 0.5, "", 2),
      ...(await measureElements(ours, webPort)),
      goalAtMost("the client, gzipped", await sizeOf([]), 50, " kB"),
      goalAtMost("the client with a replica, gzipped", await sizeOf(["replica"]), 240, " kB"),
      await measureLoading(ours, webPort, runs),
      await measureFanOut(ours, member, webPort, options.quick ? 3 : 15),
    ];
    const columns = ["", ...SIDES.map((side) => `${side} µs`), "local reads", "cache hits"];
    return {
      tables: [
        { title: "Reads of a replica", columns, rows },
        {
          title: "Costs of a replica",
          columns: ["", "measured", "goal"],
          rows: goals.map((goal) => [goal.what, goal.value, goalCell(goal)]),
        },
      ],
      goals,
      notes: [
        `The processor time of the reading process, which sends 50 reads at a time. Another client writes once for every ${READS_PER_WRITE} reads. The reads choose among ${KEYS} strings of 100 B, hashes of 10 fields, or ranges of 10 members. The ratios are geometric means.`,
        "The replica follows one strict member in memory. ioredis and node-redis use Valkey.",
      ],
    };
  } finally {
    for (const client of [ours, theirs]) client.disconnect();
    await Promise.all([member.stop(), valkey.stop()]);
  }
}

async function send(server: Redis, commands: Command[]): Promise<void> {
  for (let at = 0; at < commands.length; at += 5000) {
    const replies = await server.pipeline(commands.slice(at, at + 5000)).exec();
    for (const [error] of replies!) if (error !== null) throw error;
  }
}

async function fill(server: Redis): Promise<void> {
  const fields = () => times(10, (at) => [`field${at}`, text(16)]).flat();
  const members = () => times(SORTED.members, (at) => [random(1e6), `m${at}`]).flat();
  await send(server, [
    ...times(KEYS, (at) => ["set", `GET:${at}`, text(100)]),
    ...times(KEYS, (at) => ["hset", `HGETALL:${at}`, ...fields()]),
    ...times(SORTED.keys, (at) => ["zadd", `ZRANGE:${at}`, ...members()]),
  ]);
}

async function measureReads(
  processes: Processes,
  args: [Side, ReadName, port: number, reads: number],
  writer: Redis,
): Promise<ReaderResult> {
  const child = processes.fork(pathOf("replica-reader.js"), args.map(String));
  const writes: Promise<void>[] = [];
  let result: ReaderResult | undefined;
  child.on("message", (message: number | ReaderResult) => {
    if (typeof message !== "number") result = message;
    else writes.push(send(writer, times(message / READS_PER_WRITE, WRITES[args[1]])));
  });
  await once(child, "close");
  await Promise.all(writes);
  if (result === undefined) throw new Error(`the reader for ${args[0]} has failed`);
  return result;
}

/** Measures the bytes that a replica receives for one new element, and for one confirmation. */
async function measureElements(server: Redis, webPort: number): Promise<Goal[]> {
  const goals: Goal[] = [];
  for (const [type, add] of Object.entries(ELEMENTS)) {
    await send(server, times(LARGE, add));
    let bytes = 0;
    const db = await openReplica(webPort, `large:${type}`, (size) => {
      bytes += size;
    });
    bytes = 0;
    await send(server, [add(LARGE)]);
    await db.replica.sync();
    goals.push(goalAtMost(`one new element in a ${type} of ${LARGE}`, bytes, 300, " B", 0));
    await db.close();
    await server.del(`large:${type}`);
  }
  return goals;
}

async function measureLoading(server: Redis, webPort: number, runs: number): Promise<Goal> {
  await send(
    server,
    times(LARGE, (at) => ["set", `load:${at}`, text(100)]),
  );
  const seconds: number[] = [];
  for (let run = 0; run < runs; run++) {
    const start = performance.now();
    const db = await openReplica(webPort, "load:");
    seconds.push((performance.now() - start) / 1000);
    await db.close();
  }
  return goalAtMost(`loading ${LARGE} keys of 100 B`, median(seconds), 1, " s", 2);
}

/** Measures the member's processor time while all replicas follow every write, and are not idle. */
async function measureFanOut(server: Redis, member: Server, webPort: number, seconds: number) {
  const { replicas, writesPerSecond } = FAN_OUT;
  const clients = await Promise.all(times(replicas, () => openReplica(webPort, "fan:")));
  const counters = clients.map(({ replica }) => replica.live(["GET", "fan:last"]));
  for (const counter of counters) counter.subscribe(() => {});
  const [start, before] = [performance.now(), cpuMicroseconds(member.pid)];
  const writes: Promise<unknown>[] = [];
  for (let done = 0; done < seconds * writesPerSecond; done++) {
    const earlyMs = start + (1000 * done) / writesPerSecond - performance.now();
    if (earlyMs > 0) await sleep(earlyMs);
    writes.push(server.set(`fan:${random(1000)}`, text(100)));
  }
  await Promise.all([...writes, server.set("fan:last", "1")]);
  while (counters.some((counter) => counter.getSnapshot().data !== "1")) await sleep(5);
  const cores = (cpuMicroseconds(member.pid) - before) / 1000 / (performance.now() - start);
  await Promise.all(clients.map((db) => db.close()));
  const what = `a member with ${replicas} replicas at ${writesPerSecond} writes a second`;
  return goalAtMost(what, cores, 0.5, " cores", 2);
}

/** Returns the gzipped size in kB of a minified bundle with createClient() and these entry points. */
async function sizeOf(entries: readonly string[]): Promise<number> {
  const from = (name: string) => JSON.stringify(pathOf(`../../dist/lib/${name}.js`));
  const code = [
    `export { createClient } from ${from("web")};`,
    ...entries.map((name) => `export * from ${from(name)};`),
  ].join("\n");
  const { output } = await build({
    input: "entry",
    platform: "browser",
    plugins: [
      {
        name: "entry",
        resolveId: (id) => (id === "entry" ? id : undefined),
        load: (id) => (id === "entry" ? code : undefined),
      },
    ],
    write: false,
    output: { minify: true, codeSplitting: false },
  });
  return gzipSync(output[0].code, { level: 9 }).length / 1000;
}
