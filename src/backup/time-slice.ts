// Divides an import into slices of time, between which the process serves its clients and members.

import { performance } from "../runtime/web/real-time.ts";
import { laterTurn } from "../runtime/web/turns.ts";

/** Far below an election timeout, because the commands that a slice sends take time too. */
const SLICE_MS = 5;

/** In a loop, write `if (slice.isOver) await slice.next()`. */
export class TimeSlice {
  #endsAt = performance.now() + SLICE_MS;

  get isOver(): boolean {
    return performance.now() >= this.#endsAt;
  }

  async next(): Promise<void> {
    await laterTurn();
    this.#endsAt = performance.now() + SLICE_MS;
  }
}
