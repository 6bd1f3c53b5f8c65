// Writes random documents to a ring, and compares its search results with brute force and with a
// standalone node that receives the same writes.
import { setImmediate } from "node:timers/promises";
import { expect } from "vitest";
import { Random } from "../../../../src/sim/random.ts";
import { TestNode } from "../../doors/resp/node-under-test.ts";
import type { Decoded } from "../../store/decode-reply.ts";

/** Sends a command to a member, and resolves to its reply. */
export type Send = (command: readonly string[]) => Promise<Decoded>;

interface Product {
  readonly words: readonly string[];
  readonly color: string;
  readonly price: number;
  readonly vector: readonly number[];
}

const WORDS = "alpha alps bravo brisk delta echo golf hotel kilo lima".split(" ");
const COLORS = ["blue", "green", "red"];
const KEYS = 120;
const TOP = 7;
const MAX_WRITE_ATTEMPTS = 200;
const SCHEMA =
  "body TEXT color TAG price NUMERIC SORTABLE v VECTOR FLAT 6 TYPE FLOAT32 DIM 3 DISTANCE_METRIC L2";

const isError = (reply: Decoded) => typeof reply === "object" && reply !== null && "error" in reply;
const bytesOf = (vector: readonly number[]) =>
  Buffer.from(Float32Array.from(vector).buffer).toString("latin1");

export class Workload {
  readonly #random: Random;
  readonly #products = new Map<string, Product>();
  /** The keys that may be written. */
  readonly #keys = Array.from({ length: KEYS }, (_, i) => `p:${i}`);
  readonly #standalone = new TestNode().connect();

  constructor(seed: string) {
    this.#random = new Random(seed);
  }

  async createIndex(send: Send): Promise<void> {
    const command = `FT.CREATE products PREFIX 1 p: SCHEMA ${SCHEMA}`.split(" ");
    expect(await send(command)).toBe("OK");
    await this.#onStandalone(command);
  }

  /** Makes random writes, and repeats each until the ring has acknowledged it. */
  async write(send: Send, count: number): Promise<void> {
    for (let done = 0; done < count; done++) {
      const slot = this.#random.below(KEYS);
      const key = this.#keys[slot]!;
      const command = this.#change(key);
      await this.#onStandalone(command);
      for (let attempt = 1; isError(await send(command)); attempt++) {
        expect(attempt).toBeLessThan(MAX_WRITE_ATTEMPTS);
        // The failed attempt may take effect at any later time, so the key gets no other value.
        this.#keys[slot] = `${key}x`;
      }
    }
  }

  /** Runs one query of each kind. With `mayFail`, an error is accepted, but no wrong result. */
  async check(send: Send, mayFail = false): Promise<void> {
    for (const { command, expected } of this.#queries()) {
      const reply = await send(command);
      if (mayFail && isError(reply)) {
        expect(reply).toEqual({ error: expect.stringMatching(/^ERR Dynomite: |^LOADING /) });
        continue;
      }
      const message = `${isError(reply) ? "error" : "wrong result"} for ${command.slice(0, 3)}`;
      expect(reply, message).toEqual(expected ?? (await this.#onStandalone(command)));
    }
  }

  #change(key: string): string[] {
    const random = this.#random;
    if (random.chance(0.25)) {
      this.#products.delete(key);
      return ["DEL", key];
    }
    const words = Array.from({ length: 1 + random.below(6) }, () => random.pick(WORDS));
    const [color, price, vector] = [random.pick(COLORS), random.below(50), this.#vector()];
    this.#products.set(key, { words, color, price, vector });
    const fields = { body: words.join(" "), color, price: String(price), v: bytesOf(vector) };
    return ["HSET", key, ...Object.entries(fields).flat()];
  }

  /** A query without `expected` must get the reply of the standalone node. */
  #queries(): { command: string[]; expected?: Decoded }[] {
    const [word, color, vector] = [
      this.#random.pick(WORDS),
      this.#random.pick(COLORS),
      this.#vector(),
    ];
    const search = (query: string, options: string) => [
      "FT.SEARCH",
      "products",
      query,
      ...options.split(" "),
    ];
    const cheapest = this.#ranked(
      (one) => one.words.includes(word),
      (one) => one.price,
    );
    const nearest = this.#ranked(
      (one) => one.color === color,
      (one) => one.vector.reduce((sum, x, i) => sum + (x - vector[i]!) ** 2, 0),
    ).slice(0, TOP);
    const knn = search(
      `@color:{${color}}=>[KNN ${TOP} @v $q AS d]`,
      "SORTBY d NOCONTENT DIALECT 2",
    );
    const groups = "GROUPBY 1 @color REDUCE COUNT 0 REDUCE AVG 1 @price SORTBY 1 @color";
    return [
      { command: search(`${word} | al*`, "WITHSCORES RETURN 2 body price LIMIT 2 40") },
      { command: search("*", "LIMIT 0 0"), expected: [this.#products.size] },
      {
        command: search(word, `NOCONTENT SORTBY price LIMIT 0 ${TOP}`),
        expected: [cheapest.length, ...cheapest.slice(0, TOP)],
      },
      {
        command: [...knn, "PARAMS", "2", "q", bytesOf(vector)],
        expected: [nearest.length, ...nearest],
      },
      { command: `FT.AGGREGATE products * ${groups}`.split(" ") },
    ];
  }

  #ranked(matches: (product: Product) => boolean, rank: (product: Product) => number): string[] {
    return [...this.#products]
      .filter(([, product]) => matches(product))
      .sort(([keyA, a], [keyB, b]) => rank(a) - rank(b) || (keyA < keyB ? -1 : 1))
      .map(([key]) => key);
  }

  /** Small integers give exact distances, and many ties. */
  #vector(): number[] {
    return Array.from({ length: 3 }, () => this.#random.below(8));
  }

  async #onStandalone(command: readonly string[]): Promise<Decoded> {
    this.#standalone.send(command);
    // The test node runs the slices of a long command as microtasks.
    await setImmediate();
    return this.#standalone.read();
  }
}
