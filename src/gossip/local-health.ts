/**
 * Lifeguard's local health score, which estimates whether this node itself is at fault when others
 * seem silent. A slow or isolated node gets late replies from all members, so it waits longer
 * before it accuses any of them.
 */

/** The worst possible score. */
export const MAX_HEALTH_SCORE = 8;

export class LocalHealth {
  #score = 0;

  /** The current score. 0 means healthy. */
  get score(): number {
    return this.#score;
  }

  /** The factor by which this node extends its timeouts. */
  get timeoutFactor(): number {
    return 1 + this.#score / 2;
  }

  /** Raises the score, after this node was paused, was accused, or got no replies at all. */
  worse(by = 1): void {
    this.#score = Math.min(MAX_HEALTH_SCORE, this.#score + by);
  }

  /** Lowers the score, after a timely reply. */
  better(): void {
    this.#score = Math.max(0, this.#score - 1);
  }
}
