// Generates write load while `ringlet dev --demo repair` kills and restarts a node.

import type { Reply } from "../../client/plain-reply.ts";

/** Interval between batches of writes, in ms. */
const STEP_MS = 50;
const VALUE = "x".repeat(100);

/** Writes new keys at a fixed rate until end() is called. */
export class DemoLoad {
  readonly #prefix: string;
  readonly #keysPerStep: number;
  readonly #send: (command: readonly string[]) => Promise<Reply>;
  readonly #timer: NodeJS.Timeout;
  readonly #pending = new Set<Promise<void>>();
  #next = 0;
  #written = 0;
  #refused = 0;

  constructor(
    prefix: string,
    keysPerSecond: number,
    send: (command: readonly string[]) => Promise<Reply>,
  ) {
    this.#prefix = prefix;
    this.#keysPerStep = (keysPerSecond * STEP_MS) / 1000;
    this.#send = send;
    this.#timer = setInterval(() => this.#step(), STEP_MS);
  }

  /**
   * Stops writing and waits for all replies. Resolves to the number of keys written and the number
   * that failed.
   */
  async end(): Promise<{ readonly written: number; readonly refused: number }> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
    return { written: this.#written, refused: this.#refused };
  }

  #step(): void {
    const count = this.#keysPerStep;
    const pairs = Array.from({ length: count }, () => [`${this.#prefix}:${this.#next++}`, VALUE]);
    const write = this.#send(["MSET", ...pairs.flat()]).then(
      (reply) => {
        if (reply === "OK") this.#written += count;
        else this.#refused += count;
      },
      () => {
        this.#refused += count;
      },
    );
    this.#pending.add(write);
    void write.then(() => this.#pending.delete(write));
  }
}
