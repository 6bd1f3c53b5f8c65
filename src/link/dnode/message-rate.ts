// Rate limiting for outgoing dnode requests.

/**
 * A token bucket for one connection. It refills continuously and holds one second's worth of
 * messages.
 */
export class MessageRate {
  readonly #perSecond: number;
  #left: number;
  #filledAt: number | undefined;

  constructor(perSecond: number) {
    this.#perSecond = perSecond;
    this.#left = perSecond;
  }

  /**
   * Takes a token for one message. Returns false if the message must wait for `waitMs()`. `nowMs`
   * must never decrease.
   */
  take(nowMs: number): boolean {
    this.#fill(nowMs);
    if (this.#left < 1) return false;
    this.#left--;
    return true;
  }

  /** Returns the time until the next token is available, in ms. */
  waitMs(nowMs: number): number {
    this.#fill(nowMs);
    return this.#left >= 1 ? 0 : Math.ceil(((1 - this.#left) * 1000) / this.#perSecond);
  }

  #fill(nowMs: number): void {
    const passedMs = nowMs - (this.#filledAt ?? nowMs);
    this.#filledAt = nowMs;
    this.#left = Math.min(this.#perSecond, this.#left + (passedMs * this.#perSecond) / 1000);
  }
}
