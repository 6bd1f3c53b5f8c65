/**
 * How fast a member gives its state to another one while clients write. Their commits wait for it, and it may share a machine with the others. So it
 * rests between two slices, and less with each second: a large state must get through, too.
 */
import type { LogIndex } from "../raft/position.ts";

/** Entries in a tick from which on clients keep the members busy. */
const BUSY_ENTRIES = 5;
/** In each of the first seconds, in ms. */
const RESTS_MS = [8, 5, 2];

export class CopyPace {
  readonly #beganAt: number;
  #index: LogIndex;
  #isBusy = false;

  /** `now`: in ms of Runtime.monotonic(). `index`: what is applied. */
  constructor(now: number, index: LogIndex) {
    this.#beganAt = now;
    this.#index = index;
  }

  tick(index: LogIndex): void {
    this.#isBusy = index - this.#index >= BUSY_ENTRIES;
    this.#index = index;
  }

  /** How long it rests behind a slice, in ms. */
  restMs(now: number): number {
    return this.#isBusy ? (RESTS_MS[Math.floor((now - this.#beganAt) / 1000)] ?? 0) : 0;
  }
}
