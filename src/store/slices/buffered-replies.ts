// Buffers the elements of a long reply.

import { RespWriter, type SpareWriter, tooLong } from "../../codec/resp-writer.ts";
import type { LongReply, Steps } from "./steps.ts";

/** The approximate size of a part in bytes. */
const PART_BYTES = 64 * 1024;

/** Buffers bulk strings and RESP2 nulls until their number is known. */
export class BufferedReplies {
  readonly #writers: SpareWriter | undefined;
  readonly #writer: RespWriter;
  #parts: Uint8Array[] = [];
  #bytes = 0;
  /** The number of buffered replies. */
  count = 0;

  /** With `writers`, the buffer is borrowed, and returned when the replies have been written. */
  constructor(writers?: SpareWriter) {
    this.#writers = writers;
    this.#writer = writers?.take(2) ?? new RespWriter();
  }

  /** The number of buffered bytes. */
  get bytes(): number {
    return this.#bytes + this.#writer.length;
  }

  /** Adds a bulk string. */
  bulk(value: Uint8Array | string): void {
    this.#writer.bulk(value);
    this.#added();
  }

  /** Adds a bulk string from text with one character per byte. */
  latin1(text: string): void {
    this.#writer.latin1(text);
    this.#added();
  }

  null(): void {
    this.#writer.null();
    this.#added();
  }

  /** Adds encoded bytes without changing `count`. */
  raw(bytes: Uint8Array): void {
    this.#writer.raw(bytes);
  }

  /**
   * Adds encoded replies, or a fragment of them, without changing `count`. The bytes are not
   * copied.
   */
  encoded(part: Uint8Array): void {
    this.#parts.push(part);
    this.#bytes += part.length;
  }

  /** Discards all buffered replies. */
  clear(): void {
    this.#parts = [];
    this.#bytes = 0;
    this.#writer.truncate(0);
    this.count = 0;
  }

  /**
   * Writes the replies in steps, releasing each part once it is written. `before` writes the header
   * of the enclosing aggregate.
   */
  *writeTo(reply: LongReply, before: (count: number) => void): Steps {
    reply.expect(this.bytes);
    before(this.count);
    const parts = this.#parts;
    this.#parts = [];
    for (const [i, part] of parts.entries()) {
      reply.raw(part);
      this.#bytes -= part.length;
      parts[i] = NOTHING;
      yield;
    }
    this.writeAll(reply);
  }

  /** Writes the replies in a single step. Use it for short replies. */
  writeAll(reply: Pick<LongReply, "raw">): void {
    for (const part of this.#parts) reply.raw(part);
    reply.raw(this.#writer.view());
    this.clear();
    this.#writers?.give(this.#writer);
  }

  #added(): void {
    this.count++;
    if (this.#writer.length >= PART_BYTES) this.#endPart();
  }

  #endPart(): void {
    const part = this.#writer.view().slice();
    this.#writer.truncate(0);
    this.#parts.push(part);
    this.#bytes += part.length;
  }
}

/**
 * Returns a check against the limit of a reply, for a computation that outlives the command's call:
 * the call's writer is used for other clients in the meantime.
 */
export function limitOf({
  limitBytes,
}: Pick<LongReply, "limitBytes">): Pick<LongReply, "checkLimit"> {
  return {
    checkLimit(bytes) {
      if (bytes > limitBytes) throw tooLong(limitBytes);
    },
  };
}

const NOTHING = new Uint8Array(0);
