/**
 * Measures the time that counts towards the timeout of a member's probes. The clock stops during a
 * pause, a long command or the transfer of a large value, because stepping aside would only move
 * that work to another member.
 */
import type { RingletNode } from "../../node-lifecycle/node.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import type { Moment } from "./probes.ts";

/** The part of a gap between two ticks beyond this many ms is a pause of the process. */
const PAUSE_MS = 500;
/** A frame of this size delays probes noticeably even on a link that is fast enough. */
const LARGE_FRAME_BYTES = 8 * 1024 * 1024;
/** The clock stands still for as long as a large value takes at this speed, which is 32 Mbit/s. */
const BYTES_PER_MS = 4000;
/** A value that moves in parts excuses only the next tick, however much has arrived at once. */
const PARTS_BYTES = 200 * BYTES_PER_MS;

export class RunningClock {
  /** The Runtime.monotonic() time at which the process has last resumed after a pause. */
  resumedAt = Number.NEGATIVE_INFINITY;
  readonly #node: RingletNode;
  readonly #host: Dispatcher;
  #runningMs = 0;
  #linkBytes = 0;
  #transferEndsAt = 0;

  constructor(node: RingletNode, host: Dispatcher) {
    this.#node = node;
    this.#host = host;
  }

  readonly now = (): Moment => ({ real: this.#node.runtime.monotonic(), running: this.#runningMs });

  /** Must be called on each tick. The clock needs to advance only while `isProbing`. */
  tick(isProbing: boolean): void {
    const { runtime, pauses, ring } = this.#node;
    const now = runtime.monotonic();
    const { bytesIn, bytesOut } = ring!.hub.counters;
    const movedBytes = bytesIn + bytesOut - this.#linkBytes;
    this.#linkBytes += movedBytes;
    const sinceTransferMs = Math.max(0, now - this.#transferEndsAt);
    if (movedBytes > BYTES_PER_MS) {
      const transferMs = Math.min(movedBytes, this.#largeValueBytes()) / BYTES_PER_MS;
      this.#transferEndsAt = Math.max(this.#transferEndsAt, now + transferMs);
    }
    if (pauses.gapMs > PAUSE_MS) this.resumedAt = now;
    if (!isProbing || this.isHeldUp) return;
    this.#runningMs += Math.min(pauses.runningMs(PAUSE_MS), sinceTransferMs);
  }

  /**
   * True during a pause of the clients or a long command. The long commands of other members need no
   * exception, because they delay every member.
   */
  get isHeldUp(): boolean {
    const { strict, pause, state } = this.#host;
    return (
      pause.mode !== undefined || state.busyText !== undefined || strict?.group.isHeldUp === true
    );
  }

  /** Returns how many bytes of a large value may still be ahead of a probe, or 0 without one. */
  #largeValueBytes(): number {
    const ring = this.#node.ring!;
    let bytes = this.#host.strict?.group.own.longWork.isDelaying === true ? PARTS_BYTES : 0;
    for (const { member, session } of ring.peers) {
      if (session === undefined) continue;
      const sentBytes = session.bufferedBytes - session.queuedBytes;
      if (sentBytes >= LARGE_FRAME_BYTES) bytes = Math.max(bytes, sentBytes);
      if (ring.awaitedBytes(member) >= LARGE_FRAME_BYTES) bytes = Math.max(bytes, PARTS_BYTES);
    }
    return bytes;
  }
}
