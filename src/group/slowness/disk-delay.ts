/** Measures how long a member's Raft log takes to become durable. */
import type { Runtime } from "../../base/runtime.ts";

/** The duration of a write is forgotten this long after its end, in ms. */
const FORGET_MS = 500;

export class DiskDelay {
  readonly #clock: Pick<Runtime, "monotonic">;
  #begunAt: number | undefined;
  #endedAt = 0;
  #lastMs = 0;

  constructor(clock: Pick<Runtime, "monotonic">) {
    this.#clock = clock;
  }

  /** The duration of the last write, or of the pending write if that is longer. 0 for an idle disk. */
  get ms(): number {
    const now = this.#clock.monotonic();
    if (this.#begunAt !== undefined) return Math.max(this.#lastMs, now - this.#begunAt);
    return now - this.#endedAt < FORGET_MS ? this.#lastMs : 0;
  }

  /** Records the start of a write. Writes must not overlap. */
  begin(): void {
    this.#begunAt = this.#clock.monotonic();
  }

  end(): void {
    this.#endedAt = this.#clock.monotonic();
    this.#lastMs = this.#endedAt - this.#begunAt!;
    this.#begunAt = undefined;
  }
}
