/**
 * The requests that simulated clients send to strict databases, each with its sequential
 * specification.
 */
import type { Call } from "../../../src/sim/group/linearizable.ts";

export interface Request extends Call {
  readonly words: readonly string[];
  /** If true, the command is sent twice in one transaction. */
  readonly isTwice?: boolean;
}

export type Requests = Readonly<Record<string, (value: string) => readonly Request[]>>;

const request = (words: readonly string[], run: Call["run"]): Request => ({
  words,
  run,
  text: words.join(" "),
});
const bulk = (value: string): string =>
  value === "" ? "$-1\r\n" : `$${value.length}\r\n${value}\r\n`;
const get = (key: string): Request =>
  request(["GET", key], (state) => ({ state, answer: bulk(state) }));

export const NOTHING_DRAWN = "$-1\r\n";
/**
 * Placeholder for the set member that SPOP returns. All nodes pick the same member, but the model
 * cannot predict which.
 */
export const DRAWN = "drawn";

/** For each key, a function that returns the possible requests, given a unique value. */
export const REQUESTS: Requests = {
  register: (value) => [
    get("register"),
    request(["SET", "register", value], () => ({ state: value, answer: "+OK\r\n" })),
  ],
  counter: () => [
    get("counter"),
    request(["INCR", "counter"], (state) => {
      const next = String(Number(state) + 1);
      return { state: next, answer: `:${next}\r\n` };
    }),
  ],
  lock: (value) => [
    get("lock"),
    request(["DEL", "lock"], (state) => ({
      state: "",
      answer: state === "" ? ":0\r\n" : ":1\r\n",
    })),
    request(["SET", "lock", value, "NX"], (state) =>
      state === "" ? { state: value, answer: "+OK\r\n" } : { state, answer: "$-1\r\n" },
    ),
  ],
  set: (value) => [
    // Add more members than SPOP removes, so that its choice matters.
    request(["SADD", "set", value, `${value}'`], (state) => ({
      state: String(Number(state) + 2),
      answer: ":2\r\n",
    })),
    request(["SPOP", "set"], (state) =>
      Number(state) === 0
        ? { state, answer: NOTHING_DRAWN }
        : { state: String(Number(state) - 1), answer: DRAWN },
    ),
  ],
};

/** Scripts with their SHA-1 digests. */
const COUNT = {
  code: "return redis.call('INCR', KEYS[1])",
  digest: "61636018f4e6b5817b89791bbed242f93fa089e3",
};
const ADD = {
  code: "return redis.call('SADD', KEYS[1], ARGV[1], ARGV[1] .. \"'\")",
  digest: "09da423e033c275ef60152c0c97a9bbcdee59d9d",
};

/**
 * The same requests, some of them sent as scripts. A member rejects a digest that it does not know
 * yet, and that request is left out of the history.
 */
export const WITH_SCRIPTS: Requests = {
  ...REQUESTS,
  counter: (value) => {
    const [get, increment] = REQUESTS.counter!(value) as [Request, Request];
    const by = (...words: string[]) => request([...words, "1", "counter"], increment.run);
    return [get, increment, by("EVALSHA", COUNT.digest), by("EVAL", COUNT.code)];
  },
  set: (value) => {
    const [add, draw] = REQUESTS.set!(value) as [Request, Request];
    const by = (...words: string[]) => request([...words, "1", "set", value], add.run);
    return [add, draw, draw, by("EVALSHA", ADD.digest), by("EVAL", ADD.code)];
  },
};

/** Longer than a run, but shorter than a clock jump. */
const LOCK_MS = "100000";

/** Additional requests that cover more data types and transactions. */
export const WIDE: Requests = {
  expiring: (value) => {
    const [, release, take] = REQUESTS.lock!(value) as [Request, Request, Request];
    return [
      get("expiring"),
      request(["DEL", "expiring"], release.run),
      request(["SET", "expiring", value, "NX", "PX", LOCK_MS], take.run),
    ];
  },
  hash: (value) => [
    request(["HGET", "hash", "field"], (state) => ({ state, answer: bulk(state) })),
    request(["HSET", "hash", "field", value], (state) => ({
      state: value,
      answer: state === "" ? ":1\r\n" : ":0\r\n",
    })),
    request(["HDEL", "hash", "field"], (state) => ({
      state: "",
      answer: state === "" ? ":0\r\n" : ":1\r\n",
    })),
  ],
  list: (value) => {
    const push = request(["RPUSH", "list", value], (state) => ({
      state: `${state}${value} `,
      answer: `:${state.split(" ").length}\r\n`,
    }));
    const pop = request(["LPOP", "list"], (state) => {
      const [first, ...rest] = state.split(" ");
      return { state: rest.join(" "), answer: bulk(first!) };
    });
    // Keep the list short, because the checker cannot know the order of its elements until they are
    // popped.
    return [push, pop, pop];
  },
  // No client may ever read an odd number.
  pairs: () => [
    get("pairs"),
    {
      ...request(["INCR", "pairs"], (state) => {
        const [one, two] = [Number(state) + 1, Number(state) + 2];
        return { state: String(two), answer: `:${one}\r\n:${two}\r\n` };
      }),
      isTwice: true,
    },
  ],
};
