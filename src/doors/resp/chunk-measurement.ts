// The measurement of one chunk of a client's input, from its first command to its last reply.

import type { Runtime } from "../../base/runtime.ts";
import type { ClientState } from "../../server/client-state.ts";
import { ReplyMeasurement } from "../../server/latency/reply-measurement.ts";
import {
  type ChunkPart,
  ChunkRequests,
  MAX_WHOLE_WORD_BYTES,
  type Span,
} from "./chunk-requests.ts";

/** Input that waits for its replies is copied for the slow log. Up to this size, it is copied whole. */
const MAX_COPY_BYTES = 16 * 1024;
/** The limit for the copy of a longer chunk. The margin lets its last request fit the same buffer. */
const LONG_COPY_BYTES = MAX_COPY_BYTES - MAX_WHOLE_WORD_BYTES;
const MIN_COPY_BYTES = 256;
const NO_PARTS: readonly ChunkPart[] = [];

/** Measurements are reused, so that a chunk allocates nothing. */
export class ChunkMeasurement extends ReplyMeasurement {
  session: ClientState | undefined;
  /** The input. Its first `bytes` bytes have run, and `readableBytes` of those can be read. */
  parts = NO_PARTS;
  bytes = 0;
  readableBytes = 0;
  /** The end offsets of the commands that the dispatcher received, and measured itself. */
  readonly hostEnds: number[] = [];
  /** The time and the reply bytes of those commands. */
  hostMs = 0;
  hostReplyBytes = 0;
  /** True if replies to other chunks may be released together with this chunk's replies. */
  sharesReplies = false;
  /** Whether the replies were still awaited at the end of the feed. */
  hasWaited = false;
  /** The buffer of keepInput(), as a list of one part. */
  readonly #copy = [new Uint8Array(0)];
  readonly #record: (chunk: ChunkMeasurement) => void;

  constructor(runtime: Pick<Runtime, "monotonic">, record: (chunk: ChunkMeasurement) => void) {
    super(runtime);
    this.#record = record;
  }

  begin(session: ClientState, parts: readonly Uint8Array[], bytes: number): void {
    this.session = session;
    this.parts = parts;
    this.bytes = bytes;
    this.hasWaited = false;
    this.ms = this.hostMs = this.replyBytes = this.hostReplyBytes = 0;
    if (this.hostEnds.length !== 0) this.hostEnds.length = 0;
    this.resume();
  }

  /** Copies the input for the logs, because the socket's buffer is valid only during the feed. */
  keepInput(): void {
    const { bytes } = this;
    const input = this.parts as readonly Uint8Array[];
    this.hasWaited = true;
    if (bytes > MAX_COPY_BYTES) {
      this.#keepSpans(input, new ChunkRequests(input, bytes).spansToLog(LONG_COPY_BYTES));
      return;
    }
    const copy = this.#reserve(bytes);
    for (let index = 0, at = 0; at < bytes; index++) {
      const part = input[index]!;
      copy.set(at + part.length <= bytes ? part : part.subarray(0, bytes - at), at);
      at += part.length;
    }
    this.parts = this.#copy;
  }

  /** Replaces the input with copies of its spans, which stay at their offsets. */
  #keepSpans(input: readonly Uint8Array[], spans: readonly Span[]): void {
    const copy = this.#reserve(spans.reduce((sum, { start, end }) => sum + end - start, 0));
    const parts: ChunkPart[] = [];
    let [index, partStart, at, copied] = [0, 0, 0, 0];
    for (const { start, end } of spans) {
      if (start !== at) parts.push({ length: start - at });
      for (at = start; at < end;) {
        while (at >= partStart + input[index]!.length) partStart += input[index++]!.length;
        const piece = input[index]!.subarray(at - partStart, end - partStart);
        copy.set(piece, copied);
        copied += piece.length;
        at += piece.length;
      }
      parts.push(copy.subarray(copied - (end - start), copied));
    }
    this.parts = parts;
    this.readableBytes = at;
  }

  /** Returns the buffer for the copy, with at least this length. */
  #reserve(length: number): Uint8Array {
    if (this.#copy[0]!.length < length) {
      this.#copy[0] = new Uint8Array(Math.max(MIN_COPY_BYTES, 2 ** Math.ceil(Math.log2(length))));
    }
    return this.#copy[0]!;
  }

  finish(): void {
    this.#record(this);
    this.session = undefined;
    this.parts = NO_PARTS;
    if (this.#copy[0]!.length > MAX_COPY_BYTES) this.#copy[0] = new Uint8Array(0);
  }
}
