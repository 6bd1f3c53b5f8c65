/** How many clients take turns at the log: the most that have waited at once of late. */
import type { Runtime } from "../base/runtime.ts";

/** From so many on they are a crowd: fewer make batches that cost more than their turns save. */
const FEWEST = 16;
/** How long a batch that could leave waits for more of them at most, in ms; and for how many turns in which none comes. */
const LINGER_MS = 0.3;
const IDLE_TURNS = 10;

export class Crowd {
  #waiting = 0;
  /** Since the last tick, and between the two before. */
  #most = 0;
  #mostBefore = 0;
  /** Those that have got their replies since the last batch was closed. */
  #answered = 0;
  /** Since when the open batch waits for them, in ms of Runtime.monotonic(); undefined: it does not. */
  #since: number | undefined;
  #idleTurns = 0;

  /** Half of them; 0: they are few. */
  get half(): number {
    const size = Math.max(this.#most, this.#mostBefore);
    return size < FEWEST ? 0 : (size + 1) >> 1;
  }

  /**
   * Whether more are about to come, for a batch that could leave. Many that were answered a moment ago are, and a batch for the first few would
   * cost as much as one for half of all.
   */
  isComing(clock: Pick<Runtime, "monotonic">): boolean {
    if (this.#waiting >= this.half || this.#answered < FEWEST / 2) return false;
    const now = clock.monotonic();
    this.#since ??= now;
    return now - this.#since < LINGER_MS && ++this.#idleTurns < IDLE_TURNS;
  }

  comes(): void {
    this.#idleTurns = 0;
    if (++this.#waiting > this.#most) this.#most = this.#waiting;
  }

  leave(count: number): void {
    this.#waiting -= count;
    this.#answered += count;
  }

  closesBatch(): void {
    this.#answered = 0;
    this.#since = undefined;
  }

  tick(): void {
    this.#mostBefore = this.#most;
    this.#most = this.#waiting;
  }
}
