/**
 * How fast a member catches up while the others commit without it. What it gets takes time from clients, at the leader and wherever it shares a
 * machine. So it gets a multiple of what is appended, and a little more with each tick.
 */

/** For each byte that is appended. */
const FACTOR = 3;

export class Pace {
  readonly #tickBytes: number;
  /** What may be sent; Infinity until the next entry is appended. */
  #bytes = Number.POSITIVE_INFINITY;

  /** `tickBytes`: what each tick allows; as much is saved up at most, beside the last entry. */
  constructor(tickBytes: number) {
    this.#tickBytes = tickBytes;
  }

  /** Bytes that may be sent now; 0 or less: none. */
  get bytes(): number {
    return this.#bytes;
  }

  appended(bytes: number): void {
    this.#bytes = Math.min(this.#bytes, this.#tickBytes) + FACTOR * bytes;
  }

  /** An entry may be longer than what was allowed. That costs a tick at most. */
  sent(bytes: number): void {
    this.#bytes = Math.max(-this.#tickBytes, this.#bytes - bytes);
  }

  /** `isBusy`: entries wait to be committed. */
  tick(isBusy: boolean): void {
    const saved = Math.min(this.#bytes, 0);
    this.#bytes = isBusy ? saved + this.#tickBytes : Number.POSITIVE_INFINITY;
  }
}
