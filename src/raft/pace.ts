/**
 * Limits the rate at which a lagging member catches up while the others commit without it. Catching
 * up takes time away from clients, on the leader and on any machine that the member shares. The
 * member's budget is a multiple of the bytes being appended, plus a fixed amount per tick. The
 * multiple grows the longer catching up takes.
 */

/** The initial and the maximum budget per appended byte. */
const FIRST_FACTOR = 2;
const MOST_FACTOR = 4;
/** The factor grows by one every this many ticks. */
const TICKS_PER_STEP = 60;

export class Pace {
  readonly #tickBytes: number;
  /** The remaining budget. It is Infinity on an idle leader, until the next entry is appended. */
  #bytes = Number.POSITIVE_INFINITY;
  /**
   * The number of ticks spent catching up. Each tick without catching up halves it. #catchesUp is
   * true if the member was sent a backlog during the current tick.
   */
  #ticks = 0;
  #catchesUp = false;

  /**
   * `tickBytes` is the budget per tick. Unused budget carries over only up to this amount, plus the
   * budget that the last appended entry added.
   */
  constructor(tickBytes: number) {
    this.#tickBytes = tickBytes;
  }

  /** The number of bytes that may be sent now. Nothing may be sent if it is 0 or less. */
  get bytes(): number {
    return this.#bytes;
  }

  appended(bytes: number): void {
    const factor = Math.min(MOST_FACTOR, FIRST_FACTOR + this.#ticks / TICKS_PER_STEP);
    this.#bytes = Math.min(this.#bytes, this.#tickBytes) + factor * bytes;
  }

  /** Charges the budget. A large entry can overdraw it, but by at most one tick's worth. */
  sent(bytes: number): void {
    this.#catchesUp = true;
    this.#bytes = Math.max(-this.#tickBytes, this.#bytes - bytes);
  }

  /** `isBusy` is true if there are uncommitted entries. */
  tick(isBusy: boolean): void {
    this.#ticks = this.#catchesUp ? this.#ticks + 1 : this.#ticks >> 1;
    this.#catchesUp = false;
    const saved = Math.min(this.#bytes, 0);
    this.#bytes = isBusy ? saved + this.#tickBytes : Number.POSITIVE_INFINITY;
  }
}
