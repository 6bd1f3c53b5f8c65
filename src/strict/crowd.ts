/** How many clients take turns at the log: the most that have waited at once of late. */

/** From so many on they are a crowd: fewer make batches that cost more than their turns save. */
const FEWEST = 16;

export class Crowd {
  #waiting = 0;
  /** Since the last tick, and between the two before. */
  #most = 0;
  #mostBefore = 0;

  /** Half of them; 0: they are few. */
  get half(): number {
    const size = Math.max(this.#most, this.#mostBefore);
    return size < FEWEST ? 0 : (size + 1) >> 1;
  }

  comes(): void {
    if (++this.#waiting > this.#most) this.#most = this.#waiting;
  }

  leave(count: number): void {
    this.#waiting -= count;
  }

  tick(): void {
    this.#mostBefore = this.#most;
    this.#most = this.#waiting;
  }
}
