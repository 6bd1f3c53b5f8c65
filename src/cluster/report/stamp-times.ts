/** Dates stamps by the monotonic clock, because the time in a stamp is only as good as a wall clock. */

/** When there are more marks than this, every second one of the older half is dropped. */
const MAX_MARKS = 1024;

export class StampTimes {
  #marks: { readonly at: number; readonly newest: bigint }[] = [];

  /** Records the node's newest stamp at a monotonic time. */
  mark(at: number, newest: bigint): void {
    this.#marks.push({ at, newest });
    if (this.#marks.length <= MAX_MARKS) return;
    this.#marks = this.#marks.filter((_, i) => i % 2 === 0 || i > MAX_MARKS / 2);
  }

  /** Returns the last recorded time at which the node had not reached a stamp, or -Infinity. */
  before(stamp: bigint): number {
    return this.#marks.findLast(({ newest }) => newest < stamp)?.at ?? Number.NEGATIVE_INFINITY;
  }
}
