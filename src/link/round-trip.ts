/** Estimates a link's round-trip time and the offset between the two wall clocks from pings. */

/** Number of recent pings from which the fastest is chosen. */
const WINDOW = 8;
/** A link is congested if its pings take this much longer than its fastest ping ever, in ms. */
const CONGESTED_MS = 200;
/** A ping that contradicts the estimate by more than this shows a step of the peer's clock. In ms. */
const STEP_MS = 500;
/** The allowance for rounding, and for the drift of the clocks during congestion, in ms. */
const DRIFT_MS = 50;

/**
 * Records the peer's wall clock relative to this node's monotonic clock. If this node's wall clock
 * jumps, the offset therefore reflects the jump immediately, without another ping.
 */
export class RoundTrip {
  /** One sample per ping. `aheadMs` is the peer's wall clock minus this node's monotonic clock. */
  readonly #samples: { readonly rttMs: number; readonly aheadMs: number }[] = [];
  /** The estimate of the peer's wall clock minus this node's monotonic clock. */
  #aheadMs: number;
  #fastestMs = Number.POSITIVE_INFINITY;

  /**
   * `helloWallMs` is the peer's wall clock according to its hello, at the local monotonic time
   * `monotonicMs`.
   */
  constructor(helloWallMs: number, monotonicMs: number) {
    this.#aheadMs = helloWallMs - monotonicMs;
  }

  get rttMs(): number | undefined {
    return this.#best()?.rttMs;
  }

  /** Returns the peer's wall clock minus this node's wall clock, given the current local times. */
  clockOffsetMs(wallMs: number, monotonicMs: number): number {
    return this.#aheadMs + monotonicMs - wallMs;
  }

  /**
   * Records a ping with its round-trip time, the peer's wall clock in the PONG, and the local
   * monotonic time of arrival.
   */
  add(rttMs: number, peerWallMs: number, monotonicMs: number): void {
    const aheadMs = peerWallMs + rttMs / 2 - monotonicMs;
    const errorMs = (rttMs + (this.rttMs ?? 0)) / 2;
    if (Math.abs(aheadMs - this.#aheadMs) > errorMs + STEP_MS) this.#samples.length = 0;
    this.#samples.push({ rttMs, aheadMs });
    if (this.#samples.length > WINDOW) this.#samples.shift();
    this.#fastestMs = Math.min(this.#fastestMs, rttMs);
    // A queue usually delays only one direction, which shifts a sample by half of the delay. The
    // estimate from before the congestion is therefore better, unless the sample rules it out.
    const best = this.#best()!;
    const isCongested = best.rttMs > this.#fastestMs + CONGESTED_MS;
    const isPossible = Math.abs(best.aheadMs - this.#aheadMs) <= best.rttMs / 2 + DRIFT_MS;
    if (!isCongested || !isPossible) this.#aheadMs = best.aheadMs;
  }

  /**
   * Returns the fastest sample. It gives the most accurate offset, because the error is at most
   * half of the round-trip time.
   */
  #best() {
    let best = this.#samples[0];
    for (const sample of this.#samples)
      if (best === undefined || sample.rttMs <= best.rttMs) best = sample;
    return best;
  }
}
