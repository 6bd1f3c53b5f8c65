// Follows the measurements of one connection until their replies are complete. A reply may be sent
// during the feed, arrive while the connection waits, or be released by the ring's reply gate.

import type { FeedOutcome } from "../../engine/kernel-driver.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { ChunkMeasurement } from "./chunk-measurement.ts";
import type { ChunkMeter } from "./chunk-meter.ts";

export class ConnectionMeter {
  readonly #meter: ChunkMeter;
  readonly #session: ClientState;
  /** The chunk that is being fed, and the session's `hostMs` before it. */
  #running: ChunkMeasurement | undefined;
  #hostMs = 0;
  /** True once the time of that chunk's commands has been taken. */
  #hasRunAll = false;
  /** The oldest chunk whose replies are waiting for a quorum. */
  #gated: ChunkMeasurement | undefined;

  constructor(meter: ChunkMeter, session: ClientState) {
    this.#meter = meter;
    this.#session = session;
  }

  /** `isGated` is true if earlier replies are waiting for a quorum. */
  beforeFeed(parts: readonly Uint8Array[], total: number, isGated: boolean): void {
    if (this.#gated !== undefined) this.#gated.sharesReplies = true;
    this.#hostMs = this.#session.hostMs;
    this.#hasRunAll = false;
    this.#running = this.#meter.begin(this.#session, parts, total);
    this.#running.sharesReplies = isGated;
  }

  /** Excludes a command that the dispatcher received from the running chunk. */
  ranOnHost(bytesAfterCommand: number, replyBytes: number): void {
    const chunk = this.#running;
    if (chunk === undefined) return;
    chunk.hostEnds.push(chunk.bytes - bytesAfterCommand);
    chunk.hostReplyBytes += replyBytes;
  }

  /** Called after the last command, so that storing the changes does not count as command time. */
  ranAll(): void {
    this.#running?.replied(0);
    this.#hasRunAll = true;
  }

  /** Called before a write, so that the last system call does not count as command time. */
  sending(bytes: number): void {
    const chunk = this.#running;
    if (chunk === undefined) return;
    if (this.#hasRunAll) chunk.replyBytes += bytes;
    else chunk.replied(bytes);
  }

  feedFailed(): void {
    this.#running = undefined;
  }

  /** `isWaiting` is true if the connection awaits the replies of a strict database. */
  afterFeed({ consumed, again, later }: FeedOutcome, isWaiting: boolean, isGated: boolean): void {
    const chunk = this.#running;
    if (chunk === undefined) return;
    this.#running = undefined;
    chunk.hostMs = this.#session.hostMs - this.#hostMs;
    if (again !== undefined) chunk.hostEnds.push(consumed);
    this.#meter.ran(chunk, consumed);
    if (isWaiting || later !== undefined) {
      if (chunk.hostEnds.at(-1) !== consumed) {
        chunk.keepInput();
        chunk.sharesReplies = false;
        this.#session.awaited = chunk;
        return;
      }
    } else if (isGated && this.#gated === undefined && consumed !== 0) {
      chunk.keepInput();
      this.#gated = chunk;
      return;
    }
    chunk.finish();
  }

  /** Called when the awaited reply is complete. */
  answered(): void {
    const { awaited } = this.#session;
    this.#session.awaited = undefined;
    awaited?.finish();
  }

  releasing(bytes: number): void {
    this.#gated?.replied(bytes);
    // The gate of a client that keeps sending may never be empty, so the first release counts.
    if (this.#gated?.sharesReplies) this.released();
  }

  released(): void {
    this.#gated?.finish();
    this.#gated = undefined;
  }

  /**
   * Records the time so far, because a client often disconnects when a command takes too long.
   * `isWaiting` is false if the next part of a reply was only waiting for the client to read.
   */
  closed(isWaiting: boolean): void {
    this.#gated?.replied(0);
    this.released();
    if (isWaiting) this.#session.awaited?.replied(0);
    this.answered();
    this.#session.observer?.closed();
  }
}
