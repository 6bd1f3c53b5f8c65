/**
 * Writes to keys while they move. Each key has one writer, which sends one command at a time, so the
 * states that the key really had are known: one after each step.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { type Contents, differenceOf, type KeyState, keyName, lineOf } from "./checker.ts";
import { type Command, Connection, connected } from "./connection.ts";
import { adding, type CollectionType, type Feature, LATER, noise, range } from "./samples.ts";

export interface Pattern {
  readonly key: string;
  readonly needs?: Feature;
  /** Creates the state after 0 steps. */
  readonly setup: readonly Command[];
  /** Returns the command that follows `steps` steps. */
  next(steps: number): Command;
  /** Returns the state after `steps` steps, or undefined if the key does not exist then. */
  after(steps: number): KeyState | undefined;
  /** Returns the number of steps that may have led to a state, modulo `period` if there is one. */
  stepsOf(state: KeyState | undefined): number;
  readonly period?: number;
}

/** These collections span several pages, frames and commands, and MDUMP does not return them. */
const SIZE = 1100;
const PADDING = noise(150, "element");
const element = (at: number): string => `#${at}#`.padEnd(150, PADDING);
const elements = (count: number, first = 0): string[] => range(count, first).map(element);
const numberIn = (line = ""): number => Number(/#(\d+)#/.exec(line)?.[1]);

const state = (type: string, lines: readonly string[], expiry = -1): KeyState => ({
  type,
  expiry: String(expiry),
  lines,
});
const sized = (lines: readonly string[]): string[] => [...lines, String(lines.length)];

/** Returns the state that adding() creates for `count` elements from number `first` on. */
function stateOf(type: Exclude<CollectionType, "stream">, count: number, first: number): KeyState {
  const lines = range(count, first).map((at) => {
    if (type === "hash") return lineOf(`f${at}`, element(at), -1);
    return type === "zset" ? lineOf(element(at), at) : element(at);
  });
  return state(type, sized(type === "set" || type === "hash" ? lines.sort() : lines));
}

/** Alternately adds a new element and removes the oldest one. */
function sliding(type: Exclude<CollectionType, "stream">): Pattern {
  const key = `sliding ${type}`;
  const removing = (at: number): Command =>
    ({
      list: ["LPOP", key],
      set: ["SREM", key, element(at)],
      zset: ["ZPOPMIN", key],
      hash: ["HDEL", key, `f${at}`],
    })[type];
  return {
    key,
    setup: adding(type, key, elements(SIZE), 0),
    next(steps) {
      const oldest = steps >> 1;
      if (steps % 2 === 1) return removing(oldest);
      return adding(type, key, [element(oldest + SIZE)], oldest + SIZE)[0]!;
    },
    after: (steps) => stateOf(type, SIZE + (steps % 2), steps >> 1),
    stepsOf(found) {
      const numbers = found?.lines.slice(0, -1).map(numberIn) ?? [];
      return 2 * Math.min(...numbers) + (numbers.length > SIZE ? 1 : 0);
    },
  };
}

const ROTATED: Pattern = {
  key: "rotated list",
  setup: adding("list", "rotated list", elements(SIZE)),
  next: () => ["LMOVE", "rotated list", "rotated list", "LEFT", "RIGHT"],
  after: (steps) => state("list", sized(range(SIZE, steps).map((at) => element(at % SIZE)))),
  stepsOf: (found) => numberIn(found?.lines[0]),
  period: SIZE,
};

const CAPPED_SIZE = 120;
const entry = (at: number): string => element(at).repeat(8);

const CAPPED: Pattern = {
  key: "capped stream",
  setup: adding("stream", "capped stream", range(CAPPED_SIZE, 1).map(entry)),
  next(steps) {
    const at = CAPPED_SIZE + steps + 1;
    return ["XADD", "capped stream", "MAXLEN", CAPPED_SIZE, `${at}-1`, "f", entry(at)];
  },
  after: (steps) =>
    state("stream", [
      ...range(CAPPED_SIZE, steps + 1).map((at) => lineOf(`${at}-1`, "f", entry(at))),
      `length ${CAPPED_SIZE}`,
      `last-generated-id ${CAPPED_SIZE + steps}-1`,
      "max-deleted-entry-id 0-0",
      `entries-added ${CAPPED_SIZE + steps}`,
    ]),
  stepsOf: (found) => numberIn(found?.lines[0]) - 1,
};

/** Each step gives a new value to fields all over the hash. */
const REWRITTEN: Pattern = (() => {
  const key = "rewritten hash";
  const isRewritten = (at: number) => at % 50 === 0;
  const next = (steps: number): Command => [
    ...["HSET", key],
    ...range(SIZE)
      .filter(isRewritten)
      .flatMap((at) => [`f${at}`, element(steps + 1)]),
  ];
  const lineAt = (at: number, steps: number) =>
    lineOf(`f${at}`, element(isRewritten(at) ? steps : at), -1);
  return {
    key,
    setup: [...adding("hash", key, elements(SIZE), 0), next(-1)],
    next,
    after: (steps) =>
      state(
        "hash",
        sized(
          range(SIZE)
            .map((at) => lineAt(at, steps))
            .sort(),
        ),
      ),
    stepsOf: (found) => numberIn(found?.lines.find((line) => line.startsWith(lineOf("f0")))),
  };
})();

/** Repeats commands that each lead to a known state. */
function cycle(key: string, steps: readonly [Command, KeyState | undefined][]): Pattern {
  const at = (count: number) => steps[count % steps.length]!;
  return {
    key,
    setup: [at(0)[0]],
    next: (count) => at(count + 1)[0],
    after: (count) => at(count)[1],
    stepsOf: (found) => steps.findIndex(([, one]) => differenceOf(one, found) === undefined),
    period: steps.length,
  };
}

/** A set that never changes, and from which REPLACED is copied. */
const original = (name: string, first: number): Pattern => ({
  key: `{replaced}${name}`,
  setup: adding("set", `{replaced}${name}`, elements(SIZE, first)),
  next: () => ["PING"],
  after: () => stateOf("set", SIZE, first),
  stepsOf: () => 0,
  period: 1,
});

/** The value, the expiry and the type change, and each expiry belongs to one value. */
const REPLACED: Pattern = (() => {
  const key = "{replaced}";
  const [first, second] = [stateOf("set", SIZE, 0), stateOf("set", SIZE, SIZE / 2)];
  return cycle(key, [
    [["SUNIONSTORE", key, `${key}first`], first],
    [["PEXPIREAT", key, LATER], { ...first, expiry: String(LATER) }],
    [["SUNIONSTORE", key, `${key}second`], second],
    [["PEXPIREAT", key, LATER + 1], { ...second, expiry: String(LATER + 1) }],
    [["SET", key, "text"], state("string", ["text"])],
    [["DEL", key], undefined],
  ]);
})();

const COUNTED: Pattern = {
  key: "running counter",
  setup: [["INCRBY", "running counter", 0]],
  next: () => ["INCR", "running counter"],
  after: (steps) => state("string", [String(steps)]),
  stepsOf: (found) => Number(found?.lines[0]),
};

const renewing = (steps: number): Command => ["SET", "lease", steps, "PXAT", LATER + steps];

const RENEWED: Pattern = {
  key: "lease",
  setup: [renewing(0)],
  next: (steps) => renewing(steps + 1),
  after: (steps) => state("string", [String(steps)], LATER + steps),
  stepsOf: (found) => Number(found?.lines[0]),
};

const versioned = (version: number): string =>
  JSON.stringify(range(10).map((at) => ({ version, text: `#${at}#`.padEnd(7500, ".") })));

const EDITED: Pattern = {
  key: "edited document",
  needs: "modules",
  setup: [["JSON.SET", "edited document", "$", versioned(0)]],
  next: () => ["JSON.NUMINCRBY", "edited document", "$[*].version", 1],
  after: (steps) => state("ReJSON-RL", [versioned(steps)]),
  stepsOf: (found) => Number(/"version":(\d+)/.exec(found?.lines[0] ?? "")?.[1]),
};

export const PATTERNS: readonly Pattern[] = [
  ...(["list", "set", "zset", "hash"] as const).map(sliding),
  ...[ROTATED, CAPPED, REWRITTEN, COUNTED, RENEWED, EDITED],
  ...[original("first", 0), original("second", SIZE / 2), REPLACED],
];

/** The states that a copy may have: for each pattern, the least and the greatest number of steps. */
export type Period = ReadonlyMap<Pattern, readonly [least: number, most: number]>;

/** A writer pauses this many times as long as its last write took, to leave time to the move. */
const PAUSE_FACTOR = 1;

export class Writers {
  readonly #steps: Map<Pattern, number>;

  /** Creates the keys of the patterns in database 0. */
  static async create(
    server: { readonly port: number },
    patterns: readonly Pattern[],
  ): Promise<Writers> {
    const setup = patterns.flatMap((pattern) => pattern.setup);
    await connected(server, (connection) => connection.askAll(setup));
    return new Writers(patterns);
  }

  private constructor(patterns: readonly Pattern[]) {
    this.#steps = new Map(patterns.map((pattern) => [pattern, 0]));
  }

  /** Returns the period that has only the current state of each key. */
  now(): Period {
    return new Map([...this.#steps].map(([pattern, steps]) => [pattern, [steps, steps]]));
  }

  /** Writes until `work` has finished. Rejects if a write fails. */
  async during(server: { readonly port: number }, work: () => Promise<unknown>): Promise<Period> {
    const before = new Map(this.#steps);
    const changing = [...before.keys()].filter(({ period }) => period !== 1);
    const connections = await Promise.all(changing.map(() => Connection.open(server.port)));
    let isWriting = true;
    const write = async (pattern: Pattern, at: number) => {
      while (isWriting) {
        const steps = this.#steps.get(pattern)!;
        const start = performance.now();
        await connections[at]!.ask(...pattern.next(steps));
        this.#steps.set(pattern, steps + 1);
        await sleep(PAUSE_FACTOR * (performance.now() - start));
      }
    };
    const results = await Promise.allSettled([
      work().finally(() => (isWriting = false)),
      ...changing.map(write),
    ]);
    for (const connection of connections) connection.close();
    for (const result of results) if (result.status === "rejected") throw result.reason;
    return new Map([...before].map(([one, steps]) => [one, [steps, this.#steps.get(one)!]]));
  }
}

/**
 * Returns the expected keys of the patterns. For each key, that is the state of the period that the
 * copy resembles, or the last state of the period if there is none.
 */
export function statesLike(copy: Contents, period: Period): Contents {
  const states = new Map<string, KeyState>();
  for (const [pattern, [least, most]] of period) {
    const name = keyName(0, pattern.key);
    let steps = pattern.stepsOf(copy.get(name));
    if (pattern.period !== undefined && steps >= 0) {
      steps += Math.ceil((least - steps) / pattern.period) * pattern.period;
    }
    const expected = pattern.after(steps >= least && steps <= most ? steps : most);
    if (expected !== undefined) states.set(name, expected);
  }
  return states;
}
