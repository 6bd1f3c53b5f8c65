/** A stream that holds back its output until all earlier changes to the table are on disk. */
import { type BufferPool, MIN_POOLED_BYTES } from "../../base/buffer-pool.ts";
import { ForwardingStream } from "../../transport/forwarding-stream.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { WaitingTask } from "./waiting.ts";

/** Reports when changes are settled, which means as durable as the fsync mode requires. */
export interface Settling {
  readonly isSettled: boolean;
  /** Lends the buffers for long output that must wait. */
  readonly buffers?: BufferPool | undefined;
  /** Writes the pending changes. Returns false if they could not be written. */
  flush(): boolean;
  /** Writes the pending changes if that settles them, and waiting would not save a write. */
  flushEarly?(): void;
  /** Called after a stream's input has been processed. May write the pending changes. */
  afterInput?(bytes: number): void;
  /**
   * Calls `task` once, asynchronously, when all changes so far are settled. Returns a round number.
   * `task` receives that number or a higher one, and round numbers never decrease. Its `isKept`
   * argument is false if the disk did not accept the changes.
   */
  whenSettled(task: WaitingTask): number;
}

interface HeldPart {
  /** The round that releases the part. Infinity while its write is still running. */
  round: number;
  readonly bytes: Uint8Array;
}

export class HeldStream extends ForwardingStream {
  readonly #settling: Settling;
  readonly #isAtOnce: boolean;
  #handler: StreamHandler | undefined;
  #held: HeldPart[] = [];
  #heldBytes = 0;
  #isFlushing = false;
  /** Ends the stream once the held bytes have been written. */
  #ending: (() => void) | undefined;
  readonly #letGo = (round: number, isKept: boolean) => {
    // If the changes were not stored, the held output may be false, so close the connection.
    if (isKept) this.release(round);
    else this.inner.destroy();
  };

  /**
   * `writes` selects when pending changes are written to disk: "with the turn" batches them until
   * the end of the turn, and "at once" suits streams that are only written at the end of a turn.
   */
  constructor(stream: ByteStream, settling: Settling, writes: "with the turn" | "at once") {
    super(stream);
    this.#isAtOnce = writes === "at once";
    this.#settling = settling;
  }

  override get bufferedBytes(): number {
    return this.inner.bufferedBytes + this.#heldBytes;
  }

  override start(handler: StreamHandler): void {
    this.#handler = handler;
    this.inner.start({
      received: (bytes) => {
        const { length } = bytes;
        handler.received(bytes);
        this.#settling.afterInput?.(length);
      },
      ended: () => handler.ended(),
      drained: () => handler.drained(),
      closed: (error) => handler.closed(error),
    });
  }

  override write(bytes: Uint8Array): void {
    if (this.#heldBytes === 0 && this.#isSettled()) {
      this.inner.write(bytes);
      return;
    }
    if (bytes.length === 0) return;
    const isFirst = this.#heldBytes === 0;
    // The bytes are queued before the flush, whose listeners may write to this stream or end it.
    // They are copied, because a view of the kernel's memory is empty after the flush has grown it.
    const copy = this.#poolFor(bytes)?.copy(bytes) ?? bytes.slice();
    this.#held.push({ round: Number.POSITIVE_INFINITY, bytes: copy });
    this.#heldBytes += bytes.length;
    // The write that started the flush also sends the bytes of the listeners.
    if (this.#isFlushing) return;
    if (this.#isAtOnce) this.#flush();
    if (this.#isAtOnce && isFirst && this.#isSettled()) {
      this.#send(this.#held.splice(0));
      return;
    }
    const round = this.#settling.whenSettled(this.#letGo);
    const held = this.#held;
    for (let at = held.length - 1; at >= 0 && held[at]!.round > round; at--)
      held[at]!.round = round;
  }

  #poolFor({ length }: Uint8Array): BufferPool | undefined {
    return length < MIN_POOLED_BYTES ? undefined : this.#settling.buffers;
  }

  #isSettled(): boolean {
    return this.#settling.isSettled;
  }

  #flush(): void {
    this.#isFlushing = true;
    try {
      this.#settling.flush();
    } finally {
      this.#isFlushing = false;
    }
  }

  beforeReplies(): void {
    if (!this.#isAtOnce) this.#settling.flushEarly?.();
  }

  expectWrite(): void {
    if (!this.#isSettled()) this.#settling.whenSettled(this.#letGo);
  }

  writeUnheld(bytes: Uint8Array): void {
    this.inner.write(bytes);
  }

  /** Sends the output of all rounds up to `round`. */
  protected release(round: number): void {
    const held = this.#held;
    const later = held.findIndex((part) => part.round > round);
    this.#held = later === -1 ? [] : held.splice(later);
    this.#send(held);
    if (this.#heldBytes !== 0) return;
    // The inner stream calls drained() only if it had to buffer the bytes, so call it here
    // otherwise.
    if (held.length !== 0 && this.inner.bufferedBytes === 0) this.#handler?.drained();
  }

  #send(parts: readonly HeldPart[]): void {
    for (const { bytes } of parts) {
      this.#heldBytes -= bytes.length;
      this.inner.write(bytes);
      this.#poolFor(bytes)?.give(bytes);
    }
    if (this.#heldBytes === 0) this.#ending?.();
  }

  override end(graceMs?: number): void {
    if (this.#heldBytes === 0) this.inner.end(graceMs);
    else this.#ending = () => this.inner.end(graceMs);
  }
}
