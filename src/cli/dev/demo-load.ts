// What writes to the ring while `ringlet dev --demo repair` has a node killed and started again.

import type { Reply } from "../../client/plain-reply.ts";

/** How often keys are written, in ms. */
const STEP_MS = 50;
const VALUE = "x".repeat(100);

/** Writes so many keys a second, each once, until it is ended. */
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

  /** Resolves when everything is answered, to the keys that were written, and those whose answer was an error. */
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
