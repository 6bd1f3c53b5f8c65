// The receiving end of the entropy channel. It receives streams on several connections
// concurrently, and passes each complete stream to the sink.

import { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { EntropyFace } from "../codec/entropy.ts";
import type { EntropyCipher } from "../codec/entropy-format.ts";
import type { SnapshotOpener } from "../codec/entropy-stream.ts";
import type { ByteStream, StreamHandler } from "../transport/stream.ts";
import { EntropyError } from "./entropy-error.ts";
import type { StreamSink, TakenStream } from "./snapshot.ts";
import { StagedBytes, Staging, type StagingParts } from "./staged-bytes.ts";
import { encodeVerdict } from "./verdict.ts";

/** The limits of a receiver. They are read on every use. */
export interface ReceiverLimits {
  /** Maximum number of concurrent connections. */
  readonly maxConnections: number;
  /** Maximum size of a stream before encryption. A larger stream is refused at its header. */
  readonly maxStreamBytes: number;
  /** Maximum total size of all incomplete streams. */
  readonly maxStagedBytes: number;
  /** Timeout for each step (the negotiation, the header, each chunk and the end), in ms. */
  readonly timeoutMs: number;
}

export interface ReceiverParts {
  readonly runtime: Runtime;
  readonly codec: EntropyFace;
  readonly sink: StreamSink;
  readonly cipher: EntropyCipher | undefined;
  /** Whether unencrypted streams are accepted. */
  readonly allowPlain: boolean;
  readonly limits: ReceiverLimits;
  /** Opens a temporary file for a long, incomplete stream. */
  readonly openScratch?: StagingParts["openScratch"];
  /** Called after a stream has been applied. */
  taken(from: string, outcome: TakenStream): void;
  /** Called when a stream is refused. */
  refused(from: string, error: RingletError): void;
}

export class EntropyReceiver {
  readonly #parts: ReceiverParts;
  readonly #staging: Staging;
  readonly #open = new Set<Receiving>();

  constructor(parts: ReceiverParts) {
    this.#parts = parts;
    this.#staging = new Staging({
      limitBytes: () => parts.limits.maxStagedBytes,
      openScratch: parts.openScratch,
    });
  }

  /** Number of open connections. */
  get connections(): number {
    return this.#open.size;
  }

  /** Bytes of incomplete streams. */
  get stagedBytes(): number {
    return this.#staging.heldBytes;
  }

  /** Accepts a connection from the transport's listener. */
  accept(stream: ByteStream): void {
    const { maxConnections } = this.#parts.limits;
    const isOneTooMany = this.#open.size >= maxConnections;
    const receiving = new Receiving(stream, this.#parts, this.#staging, () =>
      this.#open.delete(receiving),
    );
    if (!isOneTooMany) this.#open.add(receiving);
    stream.start(receiving);
    if (!isOneTooMany) return;
    receiving.refuse(
      new EntropyError(
        "ENTROPY_BUSY",
        `entropy channel: ${maxConnections} connections are open, and no more are taken; nothing was applied: send again later`,
      ),
    );
  }

  /** Closes every connection. A stream that is being applied is still applied completely. */
  close(): void {
    for (const receiving of this.#open) receiving.cut();
  }
}

/**
 * Time to wait for invalid extra bytes after a complete stream, if the sender has not closed its
 * side, in ms.
 */
const QUIET_MS = 200;
/** The keep-alive byte that may precede a verdict. */
const KEEP_ALIVE = new TextEncoder().encode(" ");

/** Wraps an unexpected error from a sink, so that it cannot crash the node. */
function asFailure(error: unknown): RingletError {
  if (error instanceof RingletError) return error;
  return new EntropyError(
    "ENTROPY_NOT_APPLIED",
    `applying the stream has failed: ${error}; a part of it may have been applied`,
    { cause: error },
  );
}

class Receiving implements StreamHandler {
  readonly #stream: ByteStream;
  readonly #parts: ReceiverParts;
  readonly #opener: SnapshotOpener;
  readonly #staged: StagedBytes;
  readonly #over: () => void;
  #state: "receiving" | "applying" | "over" = "receiving";
  #timer: Timer | undefined;

  constructor(stream: ByteStream, parts: ReceiverParts, staging: Staging, over: () => void) {
    this.#stream = stream;
    this.#parts = parts;
    this.#over = over;
    this.#staged = new StagedBytes(staging);
    const { cipher, allowPlain, limits } = parts;
    this.#opener = parts.codec.openSnapshot({
      ...(cipher === undefined ? {} : { cipher }),
      allowPlain,
      maxTotalBytes: limits.maxStreamBytes,
    });
    this.#arm();
  }

  received(bytes: Uint8Array): void {
    if (this.#state !== "receiving") return;
    try {
      const { negotiation, header } = this.#opener;
      const chunks = this.#opener.push(bytes);
      for (const chunk of chunks) this.#staged.add(chunk);
      // Only a completed step resets the timeout. Otherwise a sender could hold the connection
      // forever by trickling bytes.
      const isStep =
        chunks.length > 0 ||
        negotiation !== this.#opener.negotiation ||
        header !== this.#opener.header;
      if (this.#opener.finished) this.#applySoon();
      else if (isStep) this.#arm();
      if (this.#staged.isFull) this.#waitForDisk();
    } catch (error) {
      this.#refuseFor(error);
    }
  }

  ended(): void {
    if (this.#state !== "receiving") return;
    try {
      this.#opener.end();
    } catch (error) {
      this.#refuseFor(error);
      return;
    }
    this.#apply();
  }

  drained(): void {}

  /** A connection that is lost after the last byte has still delivered its complete stream. */
  closed(): void {
    this.ended();
  }

  /** Sends the reason for the refusal and closes the connection. */
  refuse(error: RingletError): void {
    if (this.#state === "over") return;
    this.#parts.refused(this.#stream.remoteAddress, error);
    this.#say(error);
  }

  /**
   * Closes the connection, unless its stream is being applied. In that case the sender still gets
   * the verdict.
   */
  cut(): void {
    if (this.#state === "applying") return;
    if (this.#state === "receiving") this.#finish();
    this.#stream.destroy();
  }

  /**
   * Applies a complete stream after a short delay. The sender need not close its side, but extra
   * bytes are an error and would arrive right away.
   */
  #applySoon(): void {
    this.#timer?.cancel();
    this.#timer = this.#parts.runtime.after(QUIET_MS, () => this.#apply());
  }

  #apply(): void {
    this.#state = "applying";
    this.#timer?.cancel();
    const { runtime, limits, sink, taken } = this.#parts;
    const { remoteAddress } = this.#stream;
    // Send keep-alives, so that the sender keeps waiting for the verdict.
    const keepAlives = runtime.every(Math.ceil(limits.timeoutMs / 2), () =>
      this.#stream.write(KEEP_ALIVE),
    );
    this.#staged
      .settled()
      .then(() => sink.take(this.#staged, remoteAddress))
      .finally(() => keepAlives.cancel())
      .then(
        (outcome) => {
          taken(remoteAddress, outcome);
          this.#say(outcome);
        },
        (error: unknown) => this.#refuseFor(asFailure(error)),
      );
  }

  /**
   * Pauses reading until the buffered data is on disk. This time does not count toward the sender's
   * timeout.
   */
  #waitForDisk(): void {
    this.#stream.pause();
    if (!this.#opener.finished) this.#timer?.cancel();
    this.#staged.settled().then(
      () => {
        this.#stream.resume();
        if (this.#state === "receiving" && !this.#opener.finished) this.#arm();
      },
      (error: unknown) => this.#refuseFor(error),
    );
  }

  #refuseFor(error: unknown): void {
    if (!(error instanceof RingletError)) throw error;
    this.refuse(error);
  }

  #say(verdict: TakenStream | RingletError): void {
    this.#finish();
    this.#stream.write(encodeVerdict(verdict));
    this.#stream.end();
  }

  #finish(): void {
    this.#state = "over";
    this.#timer?.cancel();
    this.#staged.release();
    this.#over();
  }

  #arm(): void {
    const { runtime, limits } = this.#parts;
    const { timeoutMs } = limits;
    this.#timer?.cancel();
    this.#timer = runtime.after(timeoutMs, () => {
      this.refuse(
        new EntropyError(
          "ENTROPY_TIMEOUT",
          `entropy channel: the sender took longer than ${timeoutMs} ms for a step; nothing of the stream was applied`,
        ),
      );
    });
  }
}
