/**
 * How far this node itself is to be trusted when it finds others silent (Lifeguard): who is slow, or cut off, hears answers late from
 * everybody, and waits longer before it accuses.
 */

/** The worst score. */
export const MAX_HEALTH_SCORE = 8;

export class LocalHealth {
  #score = 0;

  /** 0: nothing speaks against this node. */
  get score(): number {
    return this.#score;
  }

  /** How many times as long as usual this node waits. */
  get timeoutFactor(): number {
    return 1 + this.#score / 2;
  }

  /** It stood still, was accused itself, or nobody answered it at all. */
  worse(by = 1): void {
    this.#score = Math.min(MAX_HEALTH_SCORE, this.#score + by);
  }

  /** Somebody has answered in time. */
  better(): void {
    this.#score = Math.max(0, this.#score - 1);
  }
}
