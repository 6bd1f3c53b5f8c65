/** Estimates a link's round-trip time and the offset between the two wall clocks from pings. */

/** Number of recent pings from which the fastest is chosen. */
const WINDOW = 8;

/**
 * Records the peer's wall clock relative to this node's monotonic clock. If this node's wall clock
 * jumps, the offset therefore reflects the jump immediately, without another ping.
 */
export class RoundTrip {
  /** One sample per ping. `aheadMs` is the peer's wall clock minus this node's monotonic clock. */
  readonly #samples: { readonly rttMs: number; readonly aheadMs: number }[] = [];
  readonly #helloAheadMs: number;

  /**
   * `helloWallMs` is the peer's wall clock according to its hello, at the local monotonic time
   * `monotonicMs`.
   */
  constructor(helloWallMs: number, monotonicMs: number) {
    this.#helloAheadMs = helloWallMs - monotonicMs;
  }

  get rttMs(): number | undefined {
    return this.#best()?.rttMs;
  }

  /** Returns the peer's wall clock minus this node's wall clock, given the current local times. */
  clockOffsetMs(wallMs: number, monotonicMs: number): number {
    return (this.#best()?.aheadMs ?? this.#helloAheadMs) + monotonicMs - wallMs;
  }

  /**
   * Records a ping with its round-trip time, the peer's wall clock in the PONG, and the local
   * monotonic time of arrival.
   */
  add(rttMs: number, peerWallMs: number, monotonicMs: number): void {
    this.#samples.push({ rttMs, aheadMs: peerWallMs + rttMs / 2 - monotonicMs });
    if (this.#samples.length > WINDOW) this.#samples.shift();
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
