// The clients of a deployment. They write without a break, and later read back every acknowledged write.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { expect, onTestFinished } from "vitest";
import { unfriendlyBytes } from "../unfriendly-data.ts";
import { report } from "./machine.ts";

/** A balancer spreads this many connections over all members. */
const CONNECTIONS = 6;
const PAUSE_MS = 40;
const VALUE_BYTES = 200;
const KEYS_PER_READ = 100;

interface Writer {
  readonly client: Redis;
  acknowledged: number;
  /** The time of the last acknowledgement. */
  at: number;
}

/** Returns a client with the options of docs/cluster/clients.md, which closes with the test. */
export function connect(url: string): Redis {
  const client = new Redis(url, { retryStrategy: () => 50, maxRetriesPerRequest: 200 });
  // The commands report what a lost connection has cost.
  client.on("error", () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

export class Load {
  readonly #prefix = `load:${randomUUID()}`;
  readonly #url: string;
  readonly #writers: Writer[];
  readonly #acknowledged: string[] = [];
  readonly #errors = new Set<string>();
  #sent = 0;
  #longestStallMs = 0;
  #isStopped = false;

  /** Starts the clients, and returns when all of them are being served. */
  static async start(url: string, pauseMs = PAUSE_MS): Promise<Load> {
    const load = new Load(url, pauseMs);
    await load.progress();
    return load;
  }

  private constructor(url: string, pauseMs: number) {
    this.#url = url;
    onTestFinished(() => {
      this.#isStopped = true;
    });
    this.#writers = Array.from({ length: CONNECTIONS }, () => {
      const writer = { client: connect(url), acknowledged: 0, at: performance.now() };
      void this.#write(writer, pauseMs);
      return writer;
    });
  }

  /** Waits until every connection has made further writes. */
  async progress(writes = 5): Promise<void> {
    const before = this.#writers.map(({ acknowledged }) => acknowledged);
    const stalled = () =>
      this.#writers.some(({ acknowledged }, i) => acknowledged < before[i]! + writes)
        ? ["a client is not served", ...this.#errors]
        : [];
    await expect.poll(stalled).toEqual([]);
  }

  /** Runs a planned operation, in which no write may fail or get lost. Reports the longest stall. */
  async servedThrough(what: string, operation: () => Promise<unknown>): Promise<void> {
    await this.survives(what, operation);
    expect([...this.#errors], `the errors in ${what}`).toEqual([]);
  }

  /** Runs an operation in which writes may fail, but no acknowledged write may get lost. */
  async survives(what: string, operation: () => Promise<unknown>): Promise<void> {
    this.#errors.clear();
    this.#longestStallMs = 0;
    await operation();
    await this.progress();
    report(`the longest stall in ${what}`, this.#longestStallMs);
    expect(await this.lost(), `the writes lost in ${what}`).toEqual([]);
  }

  /** Returns the keys of the acknowledged writes that are missing or have another value. */
  async lost(url = this.#url): Promise<string[]> {
    const reader = connect(url);
    const keys = [...this.#acknowledged];
    const lost: string[] = [];
    while (keys.length > 0) {
      const batch = keys.splice(0, KEYS_PER_READ);
      const values = await Promise.all(batch.map((key) => reader.getBuffer(key)));
      lost.push(...batch.filter((key, i) => !values[i]?.equals(valueFor(key))));
    }
    reader.disconnect();
    return lost;
  }

  /** Writes each key once, so that no later write can hide a loss. */
  async #write(writer: Writer, pauseMs: number): Promise<void> {
    while (!this.#isStopped) {
      const key = `${this.#prefix}:${this.#sent++}`;
      try {
        await writer.client.set(key, valueFor(key));
        const now = performance.now();
        this.#longestStallMs = Math.max(this.#longestStallMs, now - writer.at - pauseMs);
        this.#acknowledged.push(key);
        writer.acknowledged++;
        writer.at = now;
      } catch (error) {
        this.#errors.add((error as Error).message);
      }
      await sleep(pauseMs);
    }
  }
}

const valueFor = (key: string) => unfriendlyBytes(key, VALUE_BYTES);
