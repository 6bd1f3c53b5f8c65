/**
 * How fast a member gives its state to another one while clients write. Their commits wait for it, and it may share a machine with the others. So it
 * rests between two slices: the longer the more entries come, and less with each second, since a large state must get through, too.
 */
import type { LogIndex } from "../raft/position.ts";

/** For each entry of the last tick, in each of the first seconds, in ms. */
const RESTS_MS = [0.25, 0.2, 0.15, 0.1, 0.05];
/** More in a tick make no rest longer. */
const MOST_ENTRIES = 100;

export class CopyPace {
  readonly #beganAt: number;
  #index: LogIndex;
  #entries = 0;

  /** `now`: in ms of Runtime.monotonic(). `index`: what is applied. */
  constructor(now: number, index: LogIndex) {
    this.#beganAt = now;
    this.#index = index;
  }

  tick(index: LogIndex): void {
    this.#entries = Math.min(MOST_ENTRIES, index - this.#index);
    this.#index = index;
  }

  /** How long it rests behind a slice, in ms. */
  restMs(now: number): number {
    return Math.floor(this.#entries * (RESTS_MS[Math.floor((now - this.#beganAt) / 1000)] ?? 0));
  }
}
