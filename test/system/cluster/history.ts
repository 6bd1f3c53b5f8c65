// Clients that write during membership changes and record the replies outside the cluster.

import { Redis } from "ioredis";
import { expect, onTestFinished } from "vitest";
import { unfriendlyBytes, unfriendlySize } from "../../unfriendly-data.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";
import type { ClusterMember } from "../helpers/cluster-harness.ts";
import type { Pace } from "../helpers/pace.ts";
import { until } from "../helpers/until.ts";

/** The number of keys per writer. */
const KEYS = 200;
/** The number of concurrent writes per writer. */
const AT_ONCE = 20;

/** Connects an ioredis client to one member, with reconnection disabled. */
export async function connectRedis(
  { port }: ClusterMember,
  options: Record<string, unknown> = {},
): Promise<Redis> {
  const client = new Redis({
    port,
    host: "127.0.0.1",
    lazyConnect: true,
    retryStrategy: () => null,
    maxRetriesPerRequest: 0,
    ...options,
  });
  // Errors are recorded in the replies.
  client.on("error", () => {});
  onTestFinished(() => client.disconnect());
  await client.connect();
  return client;
}

/** Returns the value of a key's write: the write's number, and unfriendly bytes. One key is long. */
function numberedValue(key: string, number: number): Buffer {
  const seed = `${key} ${number}`;
  const size = unfriendlySize(seed, 0, key.endsWith(":0") ? 70_000 : 200);
  return Buffer.concat([Buffer.from(`${number}:`), unfriendlyBytes(seed, size)]);
}

/** Repeatedly sets its own keys to values that start with increasing numbers. */
export class Writer {
  readonly #client: Redis;
  readonly #keys: readonly string[];
  readonly #pace: Pace | undefined;
  /** The highest number sent, and the highest acknowledged, for each key. */
  readonly #sent = new Map<string, number>();
  readonly #acknowledged = new Map<string, number>();
  readonly errors: Error[] = [];
  acknowledgements = 0;
  #stopped = false;
  #done: Promise<void> = Promise.resolve();

  private constructor(client: Redis, name: string, pace?: Pace) {
    this.#pace = pace;
    this.#client = client;
    this.#keys = Array.from({ length: KEYS }, (_, i) => `${name}:${i}`);
  }

  /** Starts writing through `member`. `name` is the prefix of the keys. */
  static async start(member: ClusterMember, name: string, pace?: Pace): Promise<Writer> {
    const writer = new Writer(await connectRedis(member), name, pace);
    onTestFinished(() => {
      writer.#stopped = true;
    });
    writer.#done = writer.#write();
    return writer;
  }

  /** Waits until `count` more writes have been acknowledged. */
  async more(count = 500): Promise<void> {
    const wanted = this.acknowledgements + count;
    await until(
      () => this.acknowledgements >= wanted,
      () => `a writer does not get on: ${this.errors.at(-1)}`,
    );
  }

  /** Stops writing. Resolves when all sent commands have been answered. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#done;
  }

  /**
   * Checks a member's local data against the history. No acknowledged write may be lost, and every
   * value must have been sent.
   */
  async check(member: ClusterMember): Promise<void> {
    const [reply] = await member.sendAtOne(["MGET", ...this.#keys]);
    const values = decodeReply(reply!) as (string | null)[];
    const wrong = this.#keys.flatMap((key, i) => {
      const [sent, acknowledged] = [this.#sent.get(key) ?? 0, this.#acknowledged.get(key) ?? 0];
      const value = Number.parseInt(values[i] ?? "0", 10);
      const isIntact =
        values[i] === null || values[i] === numberedValue(key, value).toString("latin1");
      const isRight = isIntact && value >= acknowledged && value <= sent;
      return isRight ? [] : [{ key, value, isIntact, acknowledged, sent }];
    });
    expect(wrong).toEqual([]);
  }

  async #write(): Promise<void> {
    for (let number = 1; !this.#stopped; number++) {
      for (let first = 0; first < KEYS && !this.#stopped; first += AT_ONCE) {
        await Promise.all(
          this.#keys.slice(first, first + AT_ONCE).map((key) => this.#set(key, number)),
        );
        if (this.#client.status === "end") return;
        await this.#pace?.next();
      }
    }
  }

  async #set(key: string, number: number): Promise<void> {
    this.#sent.set(key, number);
    try {
      const reply = await this.#client.set(key, numberedValue(key, number));
      if (reply !== "OK") throw new Error(`SET replied ${reply}`);
      this.#acknowledged.set(key, number);
      this.acknowledgements++;
    } catch (error) {
      this.errors.push(error as Error);
    }
  }
}
