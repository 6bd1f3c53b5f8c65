/**
 * How fast a member catches up while the others commit without it. What it gets takes time from clients, at the leader and wherever it shares a
 * machine. So it gets a multiple of what is appended, which grows the longer it takes, and a little more with each tick.
 */

/** For each byte that is appended: at first, and at most. */
const FIRST_FACTOR = 2;
const MOST_FACTOR = 4;
/** After so many ticks it is one more. */
const TICKS_PER_STEP = 60;

export class Pace {
  readonly #tickBytes: number;
  /** What may be sent; Infinity until the next entry is appended. */
  #bytes = Number.POSITIVE_INFINITY;
  /** Ticks in which it has caught up, of which each other one forgets half; and whether it has in this one. */
  #ticks = 0;
  #catchesUp = false;

  /** `tickBytes`: what each tick allows; as much is saved up at most, beside the last entry. */
  constructor(tickBytes: number) {
    this.#tickBytes = tickBytes;
  }

  /** Bytes that may be sent now; 0 or less: none. */
  get bytes(): number {
    return this.#bytes;
  }

  appended(bytes: number): void {
    const factor = Math.min(MOST_FACTOR, FIRST_FACTOR + this.#ticks / TICKS_PER_STEP);
    this.#bytes = Math.min(this.#bytes, this.#tickBytes) + factor * bytes;
  }

  /** An entry may be longer than what was allowed. That costs a tick at most. */
  sent(bytes: number): void {
    this.#catchesUp = true;
    this.#bytes = Math.max(-this.#tickBytes, this.#bytes - bytes);
  }

  /** `isBusy`: entries wait to be committed. */
  tick(isBusy: boolean): void {
    this.#ticks = this.#catchesUp ? this.#ticks + 1 : this.#ticks >> 1;
    this.#catchesUp = false;
    const saved = Math.min(this.#bytes, 0);
    this.#bytes = isBusy ? saved + this.#tickBytes : Number.POSITIVE_INFINITY;
  }
}
