/**
 * Records client histories of registers, counters, locks and lists in strict databases, for a
 * linearizability check. The checker (src/sim/group/linearizable.ts) is independent of the engine.
 */

import { mkdirSync, writeFileSync } from "node:fs";
import {
  type Call,
  type Operation,
  whyNotLinearizable,
} from "../../../src/sim/group/linearizable.ts";
import { unfriendlySize, unfriendlyText } from "../../unfriendly-data.ts";
import { RawClient } from "../differential/raw-client.ts";

type Words = readonly string[];

/** A client request, and its effect on a single-copy model of the object. */
interface Request extends Call {
  readonly commands: readonly Words[];
  /** Returns the reply that the model predicts. The default is the last reply. */
  readonly answerOf?: (replies: readonly string[]) => string;
}

const request = (words: Words, run: Call["run"]): Request => ({
  commands: [words],
  run,
  text: words.map((word) => word.split("\r\n", 1)[0]).join(" "),
});

/** Returns a unique value, whose first line names it. The model of a list splits at spaces. */
function uniqueValue(number: number, kind: string): string {
  const text = unfriendlyText(number, unfriendlySize(number, 0, 300));
  return `v${number}\r\n${kind === "list" ? text.replaceAll(" ", "_") : text}.`;
}

const NOT_RUN = "-the command was not run";
/** Matches refusals of a command, and the refusal of a connection by a member that is stopping. */
const REFUSED = /^-.*was not run|^-MOVED |^-ERR the node is shutting down$/;
const bulk = (value: string): string => (value === "" ? "$-1" : `$${value.length}\r\n${value}`);
const get = (key: string): Request =>
  request(["GET", key], (state) => ({ state, answer: bulk(state) }));
const del = (key: string): Request =>
  request(["DEL", key], (state) => ({ state: "", answer: state === "" ? ":0" : ":1" }));
const swap = (key: string, value: string): Request =>
  request(["GETSET", key, value], (state) => ({ state: value, answer: bulk(state) }));
const increment = (key: string): Request =>
  request(["INCR", key], (state) => {
    const next = String(Number(state) + 1);
    return { state: next, answer: `:${next}` };
  });

/** For each kind of object, a function that builds requests from a key and a unique value. */
type Requests = Readonly<Record<string, (key: string, value: string) => readonly Request[]>>;

const REQUESTS: Requests = {
  register: (key, value) => [
    get(key),
    request(["SET", key, value], () => ({ state: value, answer: "+OK" })),
    swap(key, value),
  ],
  counter: (key) => [get(key), increment(key)],
  lock: (key, value) => [
    get(key),
    del(key),
    request(["SET", key, value, "NX"], (state) =>
      state === "" ? { state: value, answer: "+OK" } : { state, answer: "$-1" },
    ),
  ],
};

/** Adds WATCH, scripts and a blocking command. */
const WIDE: Requests = {
  ...REQUESTS,
  watched: (key, value) => [
    get(key),
    del(key),
    {
      ...swap(key, value),
      commands: [["WATCH", key], ["GET", key], ["MULTI"], ["SET", key, value], ["EXEC"]],
      answerOf: ([watch, read, , , exec]) => {
        if (exec === "*-1" || exec!.startsWith("-EXECABORT")) return NOT_RUN;
        if (exec!.startsWith("-")) return exec!;
        return watch === "+OK" && !read!.startsWith("-") ? read! : "-UNKNOWN what it replaced";
      },
    },
  ],
  counter: (key) => [
    get(key),
    increment(key),
    request(["EVAL", "return redis.call('INCR', KEYS[1])", "1", key], increment(key).run),
  ],
  list: (key, value) => {
    const pop = request(["BLPOP", key, "0.02"], (state) => {
      const [first, ...rest] = state.split(" ");
      const answer = first === "" ? "*-1" : `*2\r\n${bulk(key)}\r\n${bulk(first!)}`;
      return { state: rest.join(" "), answer };
    });
    const push = request(["RPUSH", key, value], (state) => ({
      state: `${state}${value} `,
      answer: `:${state.split(" ").length}`,
    }));
    return [push, pop, pop];
  },
};

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface ClientOptions {
  /**
   * Sends pipelines of more kinds of requests. Their keys change every few hundred requests, so that
   * they cover many slots, and few requests on a key have an unknown outcome.
   */
  readonly isWide?: boolean;
  /** Asks for MOVED, and follows it, as a Redis Cluster client does. */
  readonly followsMoved?: boolean;
}

const REQUESTS_PER_KEYS = 200;
const MAX_PIPELINE = 6;
const anyOf = <Item>(items: readonly Item[]): Item =>
  items[Math.floor(Math.random() * items.length)]!;

export class History {
  readonly #addresses: Address[] = [];
  readonly #operations = new Map<string, Operation[]>();
  #isOver = false;
  #values = 0;
  /** The number of replies that were not refusals. */
  answered = 0;
  /** The replies of the pipelines in which a counter has decreased. */
  readonly reordered: string[][] = [];

  constructor(addresses: readonly (number | Address)[]) {
    for (const address of addresses) this.addMember(address);
  }

  /** Makes the clients use one more member. A number is a port of 127.0.0.1. */
  addMember(address: number | Address): void {
    this.#addresses.push(
      typeof address === "number" ? { host: "127.0.0.1", port: address } : address,
    );
  }

  get operations(): ReadonlyMap<string, readonly Operation[]> {
    return this.#operations;
  }

  /**
   * Describes each key whose operations are not linearizable. If there is one, saves the whole
   * history and the members' `logs` in `folder`.
   */
  violations(logs: readonly string[] = [], folder = "build/histories"): string[] {
    const file = `${folder}/${crypto.randomUUID()}.json`;
    const found = [...this.#operations].flatMap(([key, operations]) => {
      // The violation is at the end.
      const last = whyNotLinearizable(operations)?.slice(-30).map(lineOf).join("\n");
      return last === undefined ? [] : `${key} is not linearizable (see ${file}):\n${last}`;
    });
    if (found.length === 0) return found;
    const operations = Object.fromEntries(this.#operations);
    const saved = { timeOrigin: performance.timeOrigin, operations, logs };
    mkdirSync(folder, { recursive: true });
    writeFileSync(file, JSON.stringify(saved, null, 1));
    return found;
  }

  /** Runs clients until end() is called. Resolves when all have finished. */
  async run(clients: number, options: ClientOptions = {}): Promise<void> {
    await Promise.all(Array.from({ length: clients }, (_, at) => this.#client(at, options)));
  }

  end(): void {
    this.#isOver = true;
  }

  async #client(at: number, { isWide = false, followsMoved }: ClientOptions): Promise<void> {
    let moved: Address | undefined;
    for (let turn = at; !this.#isOver; turn++) {
      let client: RawClient | undefined;
      try {
        const { host, port } = moved ?? this.#addresses[turn % this.#addresses.length]!;
        moved = undefined;
        client = await RawClient.connect({ host, port, noDelay: true });
        if (followsMoved) await client.send([["READWRITE"]]);
        // Switch to another member from time to time.
        for (let left = 1 + (turn % 20); left > 0 && !this.#isOver; left--) {
          moved = (await this.#operate(client, isWide)) ?? moved;
        }
      } catch {
        await pause(20);
      } finally {
        client?.close();
      }
    }
  }

  /** Sends one pipeline. Resolves to the address in a MOVED reply, if there is one. */
  async #operate(client: RawClient, isWide: boolean): Promise<Address | undefined> {
    const kinds = isWide ? WIDE : REQUESTS;
    const suffix = isWide ? `:${Math.floor(this.#values / REQUESTS_PER_KEYS)}` : "";
    const length = isWide ? 1 + Math.floor(Math.random() * MAX_PIPELINE) : 1;
    const pending = Array.from({ length }, () => {
      const kind = anyOf(Object.keys(kinds));
      const key = `${kind}${suffix}`;
      return { key, call: anyOf(kinds[kind]!(key, uniqueValue(++this.#values, kind))) };
    });
    const begin = performance.now();
    const record = (key: string, call: Request, answer: string): void => {
      const isRead = call.commands[0]![0] === "GET";
      // The command certainly had no effect. If it did, the checker would see a value that nobody
      // wrote.
      if (REFUSED.test(answer) || (isRead && answer.startsWith("-"))) return;
      // A member that has been paused may copy the state, and then loses the replies that it skips.
      const isKnown = !answer.startsWith("-UNKNOWN ") && !(isWide && answer.startsWith("-DONE "));
      if (isKnown) this.answered++;
      const operations = this.#operations.get(key) ?? [];
      this.#operations.set(key, operations);
      const answered = isKnown ? { at: performance.now(), answer } : undefined;
      operations.push({ call, begin, answered });
    };
    const counts: string[] = [];
    let moved: Address | undefined;
    client.begin(pending.flatMap(({ call }) => call.commands));
    try {
      for (; pending.length !== 0; pending.shift()) {
        const { key, call } = pending[0]!;
        const replies = (await client.receive(call.commands.length)).map((one) => one.trimEnd());
        const answer = call.answerOf?.(replies) ?? replies.at(-1)!;
        record(key, call, answer);
        if (key.startsWith("counter") && !answer.startsWith("-")) counts.push(answer);
        const [, host, port] = /^-MOVED \d+ (.+):(\d+)$/.exec(answer) ?? [];
        if (host !== undefined) moved = { host, port: Number(port) };
      }
    } finally {
      for (const { key, call } of pending) record(key, call, "-UNKNOWN disconnected");
    }
    // The checker allows any order among the requests of a pipeline.
    const numbers = counts.map((one) => (one === "$-1" ? 0 : Number(/\d+$/.exec(one))));
    if (numbers.some((one, at) => one < (numbers[at - 1] ?? 0))) this.reordered.push(counts);
    await pause(Math.random() * 8);
    return moved;
  }
}

const lineOf = ({ call, begin, answered }: Operation): string =>
  `${begin.toFixed(1)} to ${answered?.at.toFixed(1) ?? "?"} ${call.text}: ${JSON.stringify(answered?.answer)}`;

export const pause = (ms: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, ms));
