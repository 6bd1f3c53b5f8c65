/**
 * One direction of a link that many connections share, such as the link between two datacenters.
 * Their segments wait in a single queue, so a bulk transfer delays the other connections too.
 */
export class SharedLink {
  /** The bandwidth. It can be changed during a run. */
  bytesPerSecond = Number.POSITIVE_INFINITY;
  /** Number of bytes delivered so far. */
  bytes = 0;
  #freeAtMs = 0;

  /** Queues a segment, and returns the time at which its last byte leaves the queue, in ms. */
  enqueue(nowMs: number, length: number): number {
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + (length * 1000) / this.bytesPerSecond;
    return this.#freeAtMs;
  }
}
