/**
 * Sends random pipelines of unfriendly keys and values, in every valid form of a request, and checks
 * each reply. Several parts of the host walk through requests and replies without the kernel's
 * parser, and all of them must find the same boundaries.
 */
import { describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { SEED } from "../../seed.ts";
import { unfriendlyBytes, unfriendlyKey, unfriendlySize } from "../../unfriendly-data.ts";
import { encodeRequest } from "../../unit/store/harness.ts";
import { RandomSource } from "../../unit/store/random-source.ts";
import { RawClient } from "../differential/raw-client.ts";
import { places } from "../helpers/cluster-harness.ts";
import { useMode } from "../helpers/modes.ts";
import { HIGH, LOW, startSharded } from "../shards/sharded-cluster.ts";

const PIPELINES = breadth(4, 60);
const STEPS = 20;
const OK = "+OK\r\n";
/** Requests without a command, which get no reply. */
const EMPTY_REQUESTS = ["\r\n", "\n", " \r\n", "*0\r\n", "*-1\r\n", "*-4294967290\r\n"];
/** The longest word of an inline request. Its escapes take four times as much. */
const MAX_INLINE_BYTES = 2048;
/** Commands after which a connection takes other paths. */
const SETUPS = [[], [["CLIENT", "TRACKING", "on"]]];

type Exchange = [request: string[], reply: string];

const bulk = (value: string | undefined) =>
  value === undefined ? "$-1\r\n" : `$${value.length}\r\n${value}\r\n`;

/** Generates requests, and predicts their replies. */
class Pipelines {
  readonly #random: RandomSource;
  readonly #name: string;
  readonly #values = new Map<string, string>();

  constructor(seed: number, name: string) {
    this.#random = new RandomSource(seed);
    this.#name = name;
  }

  next(): { input: string; exchanges: Exchange[] } {
    const exchanges = Array.from({ length: STEPS }, () => this.#step()).flat();
    const oddity = this.#pick([0, 0.1, 0.5]);
    return { input: exchanges.map(([words]) => this.#encode(words, oddity)).join(""), exchanges };
  }

  #step(): Exchange[] {
    const key = unfriendlyKey(this.#pick([LOW, HIGH]) + this.#name + this.#random.below(3));
    const seed = this.#random.below(2 ** 30);
    const size = unfriendlySize(seed, 0, this.#pick([100, 100, 100, 5000, 70_000, 300_000]));
    const value = unfriendlyBytes(seed, size).toString("latin1");
    const get = (): Exchange => [["GET", key], bulk(this.#values.get(key))];
    const set = (): Exchange => {
      this.#values.set(key, value);
      return [["SET", key, value], OK];
    };
    const atomically = (...queued: Exchange[]): Exchange[] => [
      [["MULTI"], OK],
      ...queued.map(([words]): Exchange => [words, "+QUEUED\r\n"]),
      [["EXEC"], `*${queued.length}\r\n${queued.map(([, reply]) => reply).join("")}`],
    ];
    return this.#pick<() => Exchange[]>([
      () => [get()],
      () => [set()],
      () => [set(), [["PUBLISH", key, value], ":0\r\n"], get()],
      () => [[["ECHO", value], bulk(value)]],
      () => [[["MGET", key, key], `*2\r\n${get()[1].repeat(2)}`]],
      () => [[["EVAL", "return redis.call('GET', KEYS[1])", "1", key], get()[1]]],
      () => atomically(get(), set()),
      () => [[["WATCH", key], OK], ...atomically(set(), get())],
      () => [
        [["RPUSH", `${key}list`, value], ":1\r\n"],
        [["BLPOP", `${key}list`, "0"], `*2\r\n${bulk(`${key}list`)}${bulk(value)}`],
      ],
    ])();
  }

  /** `oddity` is the probability of each rare form. */
  #encode(words: readonly string[], oddity: number): string {
    const before = this.#random.chance(oddity) ? this.#pick(EMPTY_REQUESTS) : "";
    const isShort = words.every(({ length }) => length <= MAX_INLINE_BYTES);
    if (!isShort || !this.#random.chance(oddity)) return before + encodeRequest(words);
    const hex = (word: string) => Buffer.from(word, "latin1").toString("hex");
    const quoted = words.slice(1).map((word) => `"${hex(word).replace(/../g, "\\x$&")}"`);
    return before + [words[0], ...quoted].join(" ") + this.#pick(["\n", "\r\n"]);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)]!;
  }
}

async function connect(port: number): Promise<RawClient> {
  const client = await RawClient.connect({ host: "127.0.0.1", port, noDelay: true });
  onTestFinished(() => client.close());
  return client;
}

async function expectReplies(port: number, name: string): Promise<void> {
  const run = async (setup: string[][], index: number) => {
    const client = await connect(port);
    expect(await client.send(setup)).toEqual(setup.map(() => OK));
    const pipelines = new Pipelines(SEED * SETUPS.length + index, `${name}${index}:`);
    for (let left = PIPELINES; left > 0; left--) {
      const { input, exchanges } = pipelines.next();
      client.write(input);
      const replies = await client.receive(exchanges.length);
      const wrong = exchanges.flatMap(([words, reply], at) =>
        replies[at] === reply ? [] : `${words[0]}: ${JSON.stringify(replies[at]!.slice(0, 200))}`,
      );
      expect(wrong).toEqual([]);
    }
  };
  await Promise.all(SETUPS.map(run));
}

/** Runs the pipelines twice. The second time, the slow log and a monitor read every request. */
async function expectRepliesAt(port: number): Promise<void> {
  await expectReplies(port, "plain");
  const monitor = await connect(port);
  const watching = [["CONFIG", "SET", "slowlog-log-slower-than", 0], ["MONITOR"]];
  expect(await monitor.send(watching)).toEqual([OK, OK]);
  await expectReplies(port, "watched");
}

describe.each(["standalone", "strict", "ring"] as const)("a %s node", (mode) => {
  const levels = { readConsistency: "dc_quorum", writeConsistency: "dc_quorum" } as const;
  const member = useMode(mode, mode === "ring" ? levels : {});

  it("answers pipelines of unfriendly requests", () => expectRepliesAt(member(1).options.port!));
});

it("a member of one of two shards answers pipelines of unfriendly requests", async () => {
  const cluster = await startSharded({ places: places(1, 2), processes: [] });
  await expectRepliesAt(cluster.members[0]!.port);
});
