import { RespWriter, tooLong } from "../../codec/resp-writer.ts";
import type { LongReply, Steps } from "./steps.ts";

/** Bytes of a part, about. */
const PART_BYTES = 64 * 1024;

/** Bulk strings, and nulls of RESP 2, that wait until it is known how many there are. */
export class BufferedReplies {
  readonly #writer = new RespWriter();
  #parts: Uint8Array[] = [];
  #bytes = 0;
  /** How many there are. */
  count = 0;

  /** Bytes that wait. */
  get bytes(): number {
    return this.#bytes + this.#writer.length;
  }

  /** Adds one. */
  bulk(value: Uint8Array | string): void {
    this.#writer.bulk(value);
    this.#added();
  }

  /** Adds one of text with one character per byte. */
  latin1(text: string): void {
    this.#writer.latin1(text);
    this.#added();
  }

  null(): void {
    this.#writer.null();
    this.#added();
  }

  /** Adds what is encoded already, without counting it. */
  raw(bytes: Uint8Array): void {
    this.#writer.raw(bytes);
  }

  /**
   * Adds some that are encoded already, or a part of them, without counting them; the bytes are
   * kept.
   */
  encoded(part: Uint8Array): void {
    this.#parts.push(part);
    this.#bytes += part.length;
  }

  /** Forgets all. */
  clear(): void {
    this.#parts = [];
    this.#bytes = 0;
    this.#writer.truncate(0);
    this.count = 0;
  }

  /**
   * Writes them, and lets go of each part when it is written. `before` writes what they are part
   * of.
   */
  *writeTo(reply: LongReply, before: (count: number) => void): Steps {
    this.#endPart();
    reply.expect(this.#bytes);
    before(this.count);
    const parts = this.#parts;
    this.#parts = [];
    for (const [i, part] of parts.entries()) {
      reply.raw(part);
      this.#bytes -= part.length;
      parts[i] = NOTHING;
      yield;
    }
  }

  /** Writes them at once, where they are few. */
  writeAll(reply: Pick<LongReply, "raw">): void {
    for (const part of this.#parts) reply.raw(part);
    reply.raw(this.#writer.view());
    this.clear();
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
