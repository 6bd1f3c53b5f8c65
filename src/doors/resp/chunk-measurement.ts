// The measurement of one chunk of a client's input, from its first command to its last reply.

import type { Runtime } from "../../base/runtime.ts";
import type { ClientState } from "../../server/client-state.ts";
import { ReplyMeasurement } from "../../server/latency/reply-measurement.ts";
import { ChunkRequests } from "./chunk-requests.ts";

/** At most this much of a chunk is copied while its replies are awaited. */
const MAX_COPY_BYTES = 16 * 1024;
/** The limit for a chunk that starts with EVAL, whose keys follow the source. No run is longer. */
const MAX_SCRIPT_COPY_BYTES = 64 * 1024;
const MIN_COPY_BYTES = 256;
const NO_PARTS: readonly Uint8Array[] = [];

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
    this.ms = this.hostMs = this.replyBytes = this.hostReplyBytes = 0;
    if (this.hostEnds.length !== 0) this.hostEnds.length = 0;
    this.resume();
  }

  /** Copies the start of the input, because the socket's buffer is valid only during the feed. */
  keepInput(): void {
    const length = this.bytes <= MAX_COPY_BYTES ? this.bytes : this.#bytesToKeep();
    if (this.#copy[0]!.length < length) {
      this.#copy[0] = new Uint8Array(Math.max(MIN_COPY_BYTES, 2 ** Math.ceil(Math.log2(length))));
    }
    for (let index = 0, at = 0; at < length; index++) {
      const part = this.parts[index]!;
      this.#copy[0]!.set(at + part.length <= length ? part : part.subarray(0, length - at), at);
      at += part.length;
    }
    this.parts = this.#copy;
    this.readableBytes = length;
  }

  /** Returns the length of the copy of a long chunk. */
  #bytesToKeep(): number {
    const name = new ChunkRequests(this.parts, MIN_COPY_BYTES).nameOf({
      start: 0,
      end: this.bytes,
    });
    const hasSource = name === "eval" || name === "eval_ro";
    return Math.min(this.bytes, hasSource ? MAX_SCRIPT_COPY_BYTES : MAX_COPY_BYTES);
  }

  /** Whether the replies were still awaited at the end of the feed. */
  get hasWaited(): boolean {
    return this.parts === this.#copy;
  }

  finish(): void {
    this.#record(this);
    this.session = undefined;
    this.parts = NO_PARTS;
    if (this.#copy[0]!.length > MAX_COPY_BYTES) this.#copy[0] = new Uint8Array(0);
  }
}
