/** What clients ask of strict databases in a history, and what each request comes to where everything happens one after the other. */
import type { Call } from "../group/linearizable.ts";

export interface Request extends Call {
  readonly words: readonly string[];
  /** It is sent twice, as one transaction. */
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
/** Stands for the member of a set that was drawn: which one is the same on all nodes, but nobody can say it before. */
export const DRAWN = "drawn";

/** By key: requests, given a value that nobody else writes. */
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
    // More comes than is taken out, so that it matters who is drawn.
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

/** SHA-1 of the script. */
const COUNT = {
  code: "return redis.call('INCR', KEYS[1])",
  digest: "61636018f4e6b5817b89791bbed242f93fa089e3",
};
const ADD = {
  code: "return redis.call('SADD', KEYS[1], ARGV[1], ARGV[1] .. \"'\")",
  digest: "09da423e033c275ef60152c0c97a9bbcdee59d9d",
};

/** The same, some of it by scripts. A member that does not know one yet refuses it, which counts for nothing. */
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

/** Longer than a history, and shorter than a clock is wrong. */
const LOCK_MS = "100000";

/** More kinds of values, and transactions. */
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
    // It stays short: the order of what is in it is open until that is taken out.
    return [push, pop, pop];
  },
  // Nobody may see an odd number.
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
