/** Simulated storage for a node's Raft groups, with write latency. */
import type { MemoryPersistence } from "../../store/memory-persistence.ts";
import type { Change, Persistence } from "../../store/persistence.ts";
import type { SimProcess } from "../process.ts";

/** Minimum and maximum duration of a write, in ms. */
const DISK_MS = [0.1, 5] as const;

/**
 * A Persistence whose writes take simulated time. A write is lost if the process is killed before
 * the write is acknowledged.
 */
export class DiskInTime implements Persistence {
  readonly #held: MemoryPersistence;
  readonly #process: SimProcess;
  readonly #delayMs: () => number;
  #freeAt = 0;

  /** `delayMs` returns the additional duration of an operation. */
  constructor(held: MemoryPersistence, process: SimProcess, delayMs = () => 0) {
    this.#held = held;
    this.#process = process;
    this.#delayMs = delayMs;
  }

  get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.#held.get(key);
  }

  scan(...range: Parameters<Persistence["scan"]>): ReturnType<Persistence["scan"]> {
    return this.#held.scan(...range);
  }

  async write(changes: readonly Change[], _sync: boolean): Promise<void> {
    await this.#take();
    await this.#held.write(changes);
  }

  sync(): Promise<void> {
    return this.#take();
  }

  usedBytes(): Promise<number> {
    return this.#held.usedBytes();
  }

  async close(): Promise<void> {}

  /** Waits for one disk operation. Operations run one at a time. */
  #take(): Promise<void> {
    const now = this.#process.monotonic();
    const [least, most] = DISK_MS;
    const draw = this.#process.randomBytes(1)[0]! / 255;
    this.#freeAt = Math.max(now, this.#freeAt) + least + draw * draw * draw * (most - least);
    this.#freeAt += this.#delayMs();
    return new Promise((resolve) => this.#process.after(this.#freeAt - now, resolve));
  }
}
