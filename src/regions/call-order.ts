/**
 * Keeps a client's reads in order with its writes, by sending them to the primary too while a write
 * is running. No call waits for another, which may belong to a request that has been cancelled.
 */
import type { Runtime } from "../base/runtime.ts";

/** The age, in ms, at which a write has timed out or was cancelled with its request. */
const MAX_WRITE_MS = 30_000;

export class CallOrder {
  readonly #runtime: Pick<Runtime, "monotonic">;
  /** The running writes, oldest first. */
  readonly #writes = new Set<{ readonly startedAt: number }>();
  /** The reads that wait for a microtask, in case a write follows them. */
  readonly #reads: ((atPrimary: boolean) => void)[] = [];

  constructor(runtime: Pick<Runtime, "monotonic">) {
    this.#runtime = runtime;
  }

  read<T>(send: (atPrimary: boolean) => Promise<T>): Promise<T> {
    for (const write of this.#writes) {
      if (this.#runtime.monotonic() - write.startedAt < MAX_WRITE_MS) return send(true);
      this.#writes.delete(write);
    }
    void Promise.resolve().then(() => this.#sendReads(false));
    return new Promise((resolve) => this.#reads.push((atPrimary) => resolve(send(atPrimary))));
  }

  /** Later reads are not ordered after a write that `blocks`. */
  write<T>(blocks: boolean, send: () => Promise<T>): Promise<T> {
    this.#sendReads(true);
    const write = { startedAt: this.#runtime.monotonic() };
    if (!blocks) this.#writes.add(write);
    return send().finally(() => this.#writes.delete(write));
  }

  #sendReads(atPrimary: boolean): void {
    for (const send of this.#reads.splice(0)) send(atPrimary);
  }
}
