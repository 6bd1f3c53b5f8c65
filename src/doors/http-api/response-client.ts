// The connection of an HTTP request. It stays open while the response is being sent, so that the
// response counts against the limits on unread replies.

import { type BufferPool, MIN_POOLED_BYTES } from "../../base/buffer-pool.ts";
import { RingletError } from "../../base/errors.ts";
import type { TurnBudget } from "../../base/turn-budget.ts";
import { MemoryClient } from "../../client/memory-client.ts";
import type { ClosingReason } from "../../transport/closing.ts";
import type { ResponseSocket } from "../admin-http/page.ts";
import { LARGE_REPLY_BYTES } from "../client-output.ts";

/** Replies are read in slices of this size, so that a long string is converted without a copy of it. */
const SLICE_BYTES = 64 * 1024;
/** The input that waits for its turn is copied in parts of this size. */
const PART_BYTES = 4 * SLICE_BYTES;

/** Spreads the encoding of long replies over several turns of the event loop. */
export interface Pacing {
  readonly budget: TurnBudget;
  readonly pool: BufferPool | undefined;
  /** Reports a change of the number of bytes that wait for their turn. */
  countWaiting(bytes: number): void;
}

export class ResponseClient extends MemoryClient {
  /** If unset, every reply is encoded at once. */
  pacing: Pacing | undefined;
  quietSince: number | undefined;
  #socket: ResponseSocket | undefined;
  /** The size of the replies to the current request. */
  writtenBytes = 0;
  /** The parts that wait for their turn. */
  readonly #queue: Uint8Array[] = [];
  /** The size of the queued parts. Encoded parts still use memory, so all count until the last one. */
  #queuedBytes = 0;
  #encodedParts = 0;

  get writeProgress(): number {
    return this.#socket?.writeProgress() ?? this.#encodedParts;
  }

  override get bufferedBytes(): number {
    return super.bufferedBytes + this.#queuedBytes;
  }

  override write(bytes: Uint8Array): void {
    const { pacing } = this;
    this.writtenBytes += bytes.length;
    if (pacing === undefined || this.writtenBytes < LARGE_REPLY_BYTES) {
      this.#encode(bytes);
      return;
    }
    for (let at = 0; at < bytes.length && !this.isClosed; at += PART_BYTES) {
      const part = bytes.subarray(at, at + PART_BYTES);
      if (this.#queue.length === 0 && pacing.budget.isAvailable) {
        pacing.budget.spend(part.length);
        this.#encode(part);
        continue;
      }
      if (this.#queue.length === 0) pacing.budget.wait(this.#takeTurn);
      const pool = part.length < MIN_POOLED_BYTES ? undefined : pacing.pool;
      this.#queue.push(pool?.passOn(pool.copy(part)) ?? part.slice());
      this.#queuedBytes += part.length;
      pacing.countWaiting(part.length);
    }
  }

  /** Encodes the queued replies at once, and all later ones too. */
  endPacing(): void {
    while (this.#queue.length !== 0) this.#encodeNextPart();
    this.pacing = undefined;
  }

  readonly #takeTurn = (): void => {
    if (this.#queue.length !== 0) this.#encodeNextPart();
    if (this.#queue.length !== 0) this.pacing!.budget.wait(this.#takeTurn);
  };

  #encodeNextPart(): void {
    const { budget, pool, countWaiting } = this.pacing!;
    const part = this.#queue.shift()!;
    this.#encodedParts++;
    if (!this.isClosed) budget.spend(part.length);
    try {
      this.#encode(part);
    } catch (cause) {
      // In a later turn, no caller could handle the error, which would stop the process.
      const message = "the command has run, but its reply could not be encoded";
      this.fail(new RingletError("BAD_REPLY", message, { cause }));
    }
    pool?.finish(part);
    if (this.#queue.length !== 0) return;
    countWaiting(-this.#queuedBytes);
    this.#queuedBytes = 0;
    if (this.bufferedBytes === 0) this.reportDrained();
  }

  #encode(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
      super.write(bytes.subarray(at, at + SLICE_BYTES));
    }
  }

  /** Counts a response as unread until forgetResponse(), or until the connection closes. */
  holdResponse(socket: ResponseSocket, bytes: number): void {
    this.#socket = socket;
    this.noteUnread(bytes);
  }

  /** Prepares the connection for another request. */
  forgetResponse(): void {
    this.#socket = undefined;
    this.writtenBytes = 0;
    this.noteUnread(0);
  }

  override end(): void {
    this.endPacing();
    super.end();
  }

  override explain(why: ClosingReason): void {
    super.explain(why);
    if (why === "unread" || why === "stalled") this.#socket?.destroy();
  }
}
