// The protocol-independent output side of a client connection: how much the client has not read,
// whether it is still reading, and whether its next reply must wait.

import type { ByteStream } from "../transport/stream.ts";
import type { PushBacklog } from "./push-backlog.ts";

/** The parts of ClientMemory that the output uses. */
interface Account {
  readonly limits: { readonly outputLimitBytes: number };
  readonly delaysReplies: boolean;
  readonly delaysLargeReplies: boolean;
  countOutput(client: object): void;
  resumeHeld(): void;
}

/** A shorter reply never waits for the budget. The kernel hands longer values to the host. */
export const LARGE_REPLY_BYTES = 256 * 1024;
/** Up to this size, a client's unread replies never delay its commands. */
export const MANY_REPLY_BYTES = 64 * 1024;
/** A first pause of two seconds is no stall. */
const MIN_STALL_MS = 2500;
/** A client that reads 64 KiB every 100 ms is never stalled. */
const SLOW_BYTES_PER_MS = (64 * 1024) / 100;
/**
 * The node sees that a client reads only when the operating system accepts more output. Linux does
 * so once a third of the send buffer (4 MiB) is free, and the client's side reports free space in
 * steps of a sixteenth of its receive buffer (32 MiB). A client can read this much unnoticed.
 */
const UNSEEN = { shareOfOutput: 1 / 3, maxBytes: 3 * 1024 * 1024 } as const;
/** A slow client reads in bursts. It has stalled after this multiple of its longest pause. */
const PAUSES = 4;

export class ClientOutput {
  /** The total size and number of all writes, and the part of that size which is not pushes. */
  bytes = 0;
  writes = 0;
  replyBytes = 0;
  /** False once the connection has closed, or is being disconnected because it does not read. */
  isOpen = true;
  /** Created when the client first lags behind its pushes. All later output follows its contents. */
  backlog: PushBacklog | undefined;
  /** The size of the reply that has to wait, as far as it is known. */
  awaitedBytes = 0;
  /** The time for which the client has read none of its pending output, in ms. */
  pausedMs = 0;
  protected readonly stream: ByteStream;
  protected readonly memory: Account;
  /** True while the output that is written is a push. */
  protected isPushing = false;
  /** True if the network had accepted all output after the last write. */
  protected wasAllAccepted = false;
  readonly #client: object;
  /** The value of `replyBytes` when little output was last pending. */
  #readReplyBytes = 0;
  #longestPauseMs = 0;
  /** The bytes that had left the stream at the last measurement, or -1 if none were pending. */
  #takenBytes = -1;
  #writeProgress = 0;

  constructor(memory: Account, stream: ByteStream, client: object) {
    this.memory = memory;
    this.stream = stream;
    this.#client = client;
  }

  /** The bytes that have been written, but that the network has not accepted. */
  protected get writtenBytes(): number {
    return this.stream.bufferedBytes + (this.backlog?.bytes ?? 0);
  }

  /**
   * The bytes of replies and pushes that the client has not read. This class writes all output at
   * once. A subclass that holds output back, such as the later parts of a reply, adds its size.
   */
  get pendingBytes(): number {
    return this.writtenBytes;
  }

  /** The memory of the output, without the blocks that clients share. */
  get memoryBytes(): number {
    return this.stream.bufferedBytes + (this.backlog?.overheadBytes ?? 0);
  }

  /** The size of the unread and expected replies. */
  get heldReplyBytes(): number {
    const bytes = this.replyBytes - this.#readReplyBytes;
    return bytes === 0 ? 0 : Math.min(bytes, this.writtenBytes);
  }

  /** The size of the replies that precede the next one. */
  protected get earlierReplyBytes(): number {
    return this.heldReplyBytes;
  }

  /** True if the unread output exceeds the limit of a single client. */
  get isFull(): boolean {
    return this.pendingBytes > this.memory.limits.outputLimitBytes;
  }

  /** Returns true if a reply of this size must wait. The default is the reply that last had to. */
  mustWait(bytes = this.awaitedBytes): boolean {
    const { memory } = this;
    const waits =
      this.isFull ||
      (bytes >= LARGE_REPLY_BYTES && memory.delaysLargeReplies) ||
      (memory.delaysReplies && this.earlierReplyBytes > MANY_REPLY_BYTES);
    this.awaitedBytes = waits ? bytes : 0;
    return waits;
  }

  write(bytes: Uint8Array): void {
    if (!this.isOpen) return;
    this.bytes += bytes.length;
    this.writes++;
    if (!this.isPushing) this.replyBytes += bytes.length;
    this.transmit(bytes);
    this.#noteWritten();
  }

  /** Passes output on to the stream. */
  protected transmit(bytes: Uint8Array): void {
    this.stream.write(bytes);
  }

  /** Counts output that a backend has written to the stream. */
  countRelayed(bytes: number, isPush: boolean): void {
    this.bytes += bytes;
    this.writes++;
    if (!isPush) this.replyBytes += bytes;
    this.#noteWritten();
  }

  /** Counts a copy of all replies that the stream now buffers, such as an HTTP response. */
  countBufferedReplies(): void {
    this.replyBytes = this.#readReplyBytes + this.writtenBytes;
    this.#noteWritten();
  }

  /** The account counts a smaller amount with its next tick. */
  #noteWritten(): void {
    const { writtenBytes } = this;
    this.wasAllAccepted = writtenBytes === 0;
    if (writtenBytes > MANY_REPLY_BYTES) this.recount();
    else this.#readReplyBytes = this.replyBytes;
  }

  protected recount(): void {
    this.memory.countOutput(this.#client);
  }

  /** Must be called when the network has accepted all that the stream had buffered. */
  drained(): void {
    this.backlog?.send(true);
    this.#endPause();
    this.recount();
    this.memory.resumeHeld();
  }

  /** Updates `pausedMs`. `elapsedMs` is the time since the last call. */
  measureReading(elapsedMs: number): void {
    // A stream does not report that a small amount has drained.
    this.backlog?.send();
    const { writtenBytes } = this;
    const { writeProgress = 0 } = this.stream;
    const takenBytes = writtenBytes === 0 ? -1 : this.bytes - writtenBytes;
    const isSame = takenBytes === this.#takenBytes && writeProgress === this.#writeProgress;
    if (isSame && writtenBytes !== 0) this.pausedMs += elapsedMs;
    else this.#endPause();
    this.#takenBytes = takenBytes;
    this.#writeProgress = writeProgress;
  }

  #endPause(): void {
    this.#longestPauseMs = Math.max(this.#longestPauseMs, this.pausedMs);
    this.pausedMs = 0;
  }

  /** True if the pause is too long for a client that reads slowly or in bursts. */
  get isStalled(): boolean {
    const streamedBytes = this.bytes - (this.backlog?.bytes ?? 0);
    const unseenBytes = Math.min(streamedBytes * UNSEEN.shareOfOutput, UNSEEN.maxBytes);
    const slowMs = MIN_STALL_MS + unseenBytes / SLOW_BYTES_PER_MS;
    return this.pausedMs >= Math.max(slowMs, this.#longestPauseMs * PAUSES);
  }

  /** Closes the stream after all output. For `graceMs`, see ByteStream.end(). */
  end(graceMs?: number): void {
    if (this.backlog === undefined) this.stream.end(graceMs);
    else this.backlog.end(graceMs);
  }

  /** Discards the queued output, and all later output. */
  discard(): void {
    this.isOpen = false;
    this.backlog?.clear();
  }
}
