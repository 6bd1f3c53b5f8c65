// Sends random writes to a node, and compares FT.SEARCH with brute force over the node's keys.

import { setImmediate } from "node:timers/promises";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { SearchIndex } from "../../../../src/search/index/search-index.ts";
import { Random } from "../../../../src/sim/random.ts";
import { breadth } from "../../../breadth.ts";
import {
  differences,
  FIELD_TYPES,
  type Fields,
  QUERY_VECTOR,
  type Results,
  randomFields,
  randomQuery,
} from "../../../reference/search-model.ts";
import { SEED } from "../../../seed.ts";
import { TestNode } from "../../server/node-under-test.ts";
import { readReply } from "../../store/decode-reply.ts";

const KEYS = 60;
const ROUNDS = 60;
const WRITES_PER_ROUND = 30;
const QUERIES_PER_ROUND = 4;

type Kind = "HASH" | "JSON";

class Run {
  /** The number of results that were compared. */
  compared = 0;
  readonly #node = new TestNode();
  readonly #client = this.#node.connect();
  readonly #kind: Kind;
  readonly #random: Random;

  constructor(kind: Kind, seed: number) {
    this.#kind = kind;
    this.#random = new Random(`search ${kind} ${seed}`);
  }

  /** Returns the first differences from the model. */
  async check(): Promise<string[]> {
    for (let round = 0; round < ROUNDS; round++) {
      const isFresh = round % 25 === 0;
      if (isFresh) await this.#send("FLUSHALL");
      for (let i = 0; i < WRITES_PER_ROUND; i++) await this.#send(...this.#randomWrite());
      if (isFresh) await this.#createIndex();
      if (round % 20 === 19) await this.#evict();
      await this.#node.runtime.advance(this.#random.below(20));
      const found = await this.#compare();
      if (found.length > 0) return found;
    }
    return [];
  }

  async info(name: string): Promise<number> {
    return Number(new RegExp(`${name}:(\\d+)`).exec(await this.#send<string>("INFO"))![1]);
  }

  async #createIndex(): Promise<void> {
    const fields = Object.entries(FIELD_TYPES).map(([name, type]) =>
      this.#kind === "JSON" ? `$.${name} AS ${name} ${type}` : `${name} ${type}`,
    );
    const command = `FT.CREATE index ON ${this.#kind} PREFIX 1 doc: SCHEMA ${fields.join(" ")}`;
    expect(await this.#send(...command.split(" "))).not.toHaveProperty("error");
  }

  /** Some of the writes fail, for example because the key has another type. */
  #randomWrite(): string[] {
    const random = this.#random;
    const anyKey = () => `${random.chance(0.9) ? "doc" : "other"}:${random.below(KEYS)}`;
    const key = anyKey();
    const fields = randomFields(random);
    const name = random.pick(Object.keys(fields));
    const ms = `${1 + random.below(40)}`;
    const whole = {
      HASH: ["HSET", key, ...Object.entries(fields).flat()],
      JSON: ["JSON.SET", key, "$", toJson(fields)],
    };
    const partial = {
      HASH: [
        ["HSET", key, name, fields[name]!],
        ["HDEL", key, name],
        ["HINCRBYFLOAT", key, "price", "1"],
        ["HPEXPIRE", key, ms, "FIELDS", "1", name],
      ],
      JSON: [
        ["JSON.MERGE", key, "$", toJson({ [name]: fields[name]! })],
        ["JSON.DEL", key, `$.${name}`],
        ["JSON.NUMINCRBY", key, "$.price", "1"],
        ["JSON.STRAPPEND", key, "$.body", '" dog"'],
      ],
    };
    const generic = [
      ["DEL", key],
      ["PEXPIRE", key, ms],
      ["PERSIST", key],
      ["RENAME", key, anyKey()],
      ["COPY", key, anyKey(), "REPLACE"],
      ["MOVE", key, "1"],
      random.pick([["SET", key, "text", "PX", ms], whole.HASH, whole.JSON]),
    ];
    return random.pick([whole[this.#kind], random.pick(partial[this.#kind]), random.pick(generic)]);
  }

  /** Writes until a few keys have been evicted. */
  async #evict(): Promise<void> {
    const limit = `${(await this.info("used_memory")) + 1000}`;
    const enough = (await this.info("evicted_keys")) + 10;
    await this.#send("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", limit);
    for (let i = 0; i < 200 && (await this.info("evicted_keys")) < enough; i++) {
      await this.#send("SET", `filler:${this.#random.u32()}`, "x".repeat(1000));
    }
    await this.#send("CONFIG", "SET", "maxmemory", "0");
  }

  async #compare(): Promise<string[]> {
    const queries = Array.from({ length: QUERIES_PER_ROUND }, () => randomQuery(this.#random));
    const actual: Results[] = [];
    for (const { text } of queries) actual.push(await this.#search(text));
    // The keys are read last, because reading them deletes those that have expired.
    const documents = await this.#documents();
    return queries.flatMap(({ text, results }, i) =>
      differences(actual[i]!, results(documents)).map((difference) => `${text}: ${difference}`),
    );
  }

  async #search(text: string): Promise<Results> {
    const output = text.includes("KNN") ? "RETURN 1 distance" : "NOCONTENT WITHSCORES";
    const options = `${output} LIMIT 0 ${KEYS} PARAMS 2 v ${QUERY_VECTOR} DIALECT 2`.split(" ");
    const reply = await this.#send<string[]>("FT.SEARCH", "index", text, ...options);
    expect(reply, text).toBeInstanceOf(Array);
    const rows = pairs(reply.slice(1));
    this.compared += rows.length;
    return Object.fromEntries(rows.map(([key, value]) => [key, Number([value].flat().at(-1))]));
  }

  async #documents(): Promise<Map<string, Fields>> {
    const documents = new Map<string, Fields>();
    for (const key of await this.#send<string[]>("KEYS", "doc:*")) {
      const value = await this.#send(this.#kind === "JSON" ? "JSON.GET" : "HGETALL", key);
      if (typeof value === "string") documents.set(key, fromJson(value));
      else if (Array.isArray(value) && value.length > 0)
        documents.set(key, Object.fromEntries(pairs(value)));
    }
    return documents;
  }

  async #send<Reply = unknown>(...words: string[]): Promise<Reply> {
    let received = this.#client.raw(...words);
    for (; received === ""; received = this.#client.take()) {
      await setImmediate();
      await this.#node.runtime.advance(0);
    }
    return readReply(received, 0).value as Reply;
  }
}

const pairs = (items: readonly string[]) =>
  items.flatMap((item, i) => (i % 2 === 0 ? [[item, items[i + 1]!] as const] : []));

const toJson = (fields: Fields): string =>
  JSON.stringify(fields, (name, value) => {
    if (name === "vector") return [...Buffer.from(value)];
    return name === "price" && value !== "free" ? Number(value) : value;
  });

const fromJson = (text: string): Fields =>
  JSON.parse(text, (name, value) => {
    if (name === "vector") return String.fromCharCode(...value);
    return name === "price" ? `${value}` : value;
  });

describe("under random writes, expiry, eviction and flushes", () => {
  it.each(["HASH", "JSON"] as const)("an index on %s equals brute force", async (kind) => {
    for (let seed = SEED; seed < SEED + breadth(1, 8); seed++) {
      const run = new Run(kind, seed);
      expect(await run.check(), `seed ${seed}`).toEqual([]);
      expect(run.compared).toBeGreaterThan(1000);
      expect(await run.info("evicted_keys")).toBeGreaterThan(0);
    }
  });

  it.each(["remove", "expiredKeys"] as const)(
    "the check fails if %s() does nothing",
    async (name) => {
      const sabotage = vi.spyOn(SearchIndex.prototype, name).mockReturnValue([]);
      onTestFinished(() => sabotage.mockRestore());
      expect(await new Run("HASH", SEED).check()).not.toEqual([]);
    },
  );
});
