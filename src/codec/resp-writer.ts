// Encodes RESP2 or RESP3 replies into a growable buffer.
//
//   RESP2   + simple   - error   : integer   $ bulk ($-1 null)   * array (*-1 null)
//   RESP3   adds   _ null   # boolean   , double   ( big number   = verbatim
//                  % map   ~ set   > push

import type { BufferPool } from "../base/buffer-pool.ts";
import { RingletError } from "../base/errors.ts";

const TEXT = new TextEncoder();
const CR = 13;
const LF = 10;
const ZERO = 48;

/** The largest buffer that clear() retains, in bytes. */
const RETAINED_BYTES = 64 * 1024;
const SHORT_BYTES = 48;
const ASCII = /^[\0-\x7f]*$/;

/**
 * Thrown with the code REPLY_TOO_LONG when a reply exceeds the writer's limit. The caller must
 * discard the partly written reply.
 */
export class ReplyTooLong extends RingletError {}

export const tooLong = (limitBytes: number): ReplyTooLong =>
  new ReplyTooLong("REPLY_TOO_LONG", `the reply is longer than its limit of ${limitBytes} bytes`);

/**
 * Encodes replies into a reusable buffer. Call view() to get the output and clear() to reset the
 * writer.
 */
export class RespWriter {
  /** The RESP version used for the next reply. */
  protocol: 2 | 3 = 2;
  /**
   * Maximum size of the buffer, in bytes. A write that would grow the buffer beyond this size
   * throws ReplyTooLong.
   */
  limitBytes = Number.POSITIVE_INFINITY;
  /**
   * True if the output is read only after the whole reply is written. expect() then allocates the
   * space in advance.
   */
  keepsAll = false;
  #bytes: Uint8Array<ArrayBuffer> = new Uint8Array(1024);
  #length = 0;
  readonly #pool: BufferPool | undefined;
  /** The buffer to which clear() returns. Undefined unless a longer one has replaced it. */
  #own: Uint8Array<ArrayBuffer> | undefined;

  /** With a `pool`, long output is in a borrowed buffer, which clear() gives back. */
  constructor(pool?: BufferPool) {
    this.#pool = pool;
  }

  /** Number of bytes written since the last clear(). */
  get length(): number {
    return this.#length;
  }

  /** Returns a view of the output, which is valid until the next write or clear(). */
  view(): Uint8Array<ArrayBuffer> {
    return this.#bytes.subarray(0, this.#length);
  }

  /** Returns true if an error reply starts at offset `at`. */
  hasErrorAt(at: number): boolean {
    return at < this.#length && this.#bytes[at] === 45;
  }

  /** Copies the output to `target` at offset `at`. */
  copyTo(target: Uint8Array, at: number): void {
    const bytes = this.#bytes;
    const length = this.#length;
    // Copying a few bytes in a loop is faster than creating a view.
    if (length > SHORT_BYTES) target.set(this.view(), at);
    else for (let index = 0; index < length; index++) target[at + index] = bytes[index]!;
  }

  /** Discards the output. */
  clear(): void {
    if (this.#own !== undefined) this.#pool?.give(this.#bytes);
    this.#reset();
  }

  /** Removes the output and returns a view of it, which is valid until the next write or await. */
  takeView(): Uint8Array<ArrayBuffer> {
    const output = this.view();
    if (this.#own !== undefined) this.#pool?.giveSoon(output);
    this.#reset();
    return output;
  }

  #reset(): void {
    this.#length = 0;
    if (this.#own === undefined) return;
    this.#bytes = this.#own;
    this.#own = undefined;
  }

  /**
   * Discards the output after the first `length` bytes, for example when a command fails halfway
   * through its reply.
   */
  truncate(length: number): void {
    this.#length = length;
  }

  /** Replaces the output after the first `length` bytes with an error reply, ignoring the limit. */
  errorInstead(length: number, text: string): void {
    const limit = this.limitBytes;
    this.limitBytes = Number.POSITIVE_INFINITY;
    this.#length = length;
    this.error(text);
    this.limitBytes = limit;
  }

  /**
   * Announces that `bytes` more bytes will be written, possibly over several event loop turns.
   * Throws ReplyTooLong if they would exceed the limit.
   */
  expect(bytes: number): void {
    this.checkLimit(bytes);
    if (this.keepsAll) this.#reserve(bytes);
  }

  /** Throws ReplyTooLong if `bytes` more bytes would exceed the limit. Does not allocate memory. */
  checkLimit(bytes: number): void {
    if (this.#length + bytes > this.limitBytes) throw tooLong(this.limitBytes);
  }

  /** Appends bytes that are already encoded as RESP. */
  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  simple(text: string): void {
    this.#line(43, text);
  }

  ok(): void {
    this.#line(43, "OK");
  }

  error(text: string): void {
    this.#line(45, text.replace(/[\r\n]/g, " "));
  }

  integer(value: number | bigint): void {
    if (typeof value === "number") this.#numberLine(58, value);
    else this.#line(58, String(value));
  }

  bulk(value: Uint8Array | string): void {
    // TextEncoder allocates a buffer, which takes longer than most commands.
    if (typeof value === "string" && value.length <= SHORT_BYTES && ASCII.test(value)) {
      this.latin1(value);
      return;
    }
    const bytes = typeof value === "string" ? TEXT.encode(value) : value;
    this.#numberLine(36, bytes.length);
    this.#reserve(bytes.length + 2);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
    this.#endLine();
  }

  /** Writes the bytes from `start` to before `end` as a bulk string. Short ones need no view. */
  bulkFrom(source: Uint8Array, start: number, end: number): void {
    if (end - start > SHORT_BYTES) {
      this.bulk(source.subarray(start, end));
      return;
    }
    this.#numberLine(36, end - start);
    this.#reserve(end - start + 2);
    const bytes = this.#bytes;
    let at = this.#length;
    for (let from = start; from < end; from++) bytes[at++] = source[from]!;
    this.#length = at;
    this.#endLine();
  }

  /**
   * Writes the header of a bulk string whose `length` bytes are sent separately. Finish the string
   * with bulkEnd().
   */
  bulkHeader(length: number): void {
    this.#numberLine(36, length);
  }

  /** Finishes a bulk string that was started with bulkHeader(). */
  bulkEnd(): void {
    this.#reserve(2);
    this.#endLine();
  }

  latin1(text: string): void {
    this.#numberLine(36, text.length);
    this.#ascii(text);
    this.#endLine();
  }

  null(): void {
    if (this.protocol === 3) this.#line(95, "");
    else this.#line(36, "-1");
  }

  nullArray(): void {
    if (this.protocol === 3) this.#line(95, "");
    else this.#line(42, "-1");
  }

  array(length: number): void {
    this.#numberLine(42, length);
  }

  map(pairs: number): void {
    if (this.protocol === 3) this.#line(37, String(pairs));
    else this.#line(42, String(pairs * 2));
  }

  pairs(count: number): void {
    this.array(this.protocol === 3 ? count : count * 2);
  }

  pair(): void {
    if (this.protocol === 3) this.array(2);
  }

  set(length: number): void {
    this.#line(this.protocol === 3 ? 126 : 42, String(length));
  }

  push(length: number): void {
    this.#line(this.protocol === 3 ? 62 : 42, String(length));
  }

  double(value: number): void {
    const text = doubleText(value);
    if (this.protocol === 3) this.#line(44, text);
    else this.latin1(text);
  }

  boolean(value: boolean): void {
    if (this.protocol === 3) this.#line(35, value ? "t" : "f");
    else this.integer(value ? 1 : 0);
  }

  verbatim(format: string, text: string): void {
    if (this.protocol === 2) {
      this.bulk(text);
      return;
    }
    const bytes = TEXT.encode(`${format}:${text}`);
    this.#line(61, String(bytes.length));
    this.raw(bytes);
    this.#reserve(2);
    this.#endLine();
  }

  bigNumber(value: bigint): void {
    if (this.protocol === 3) this.#line(40, String(value));
    else this.latin1(String(value));
  }

  /** Most lengths and integer replies have up to three digits, which need no string. */
  #numberLine(type: number, value: number): void {
    if (value >>> 0 !== value || value >= 1000) {
      this.#line(type, String(value));
      return;
    }
    this.#reserve(value < 10 ? 4 : value < 100 ? 5 : 6);
    const bytes = this.#bytes;
    let at = this.#length;
    bytes[at++] = type;
    if (value >= 100) bytes[at++] = ZERO + ((value / 100) | 0);
    if (value >= 10) bytes[at++] = ZERO + (((value / 10) | 0) % 10);
    bytes[at++] = ZERO + ((value | 0) % 10);
    bytes[at++] = CR;
    bytes[at++] = LF;
    this.#length = at;
  }

  #line(type: number, text: string): void {
    this.#reserve(text.length + 3);
    this.#bytes[this.#length++] = type;
    this.#ascii(text);
    this.#endLine();
  }

  #ascii(text: string): void {
    this.#reserve(text.length + 2);
    const bytes = this.#bytes;
    let at = this.#length;
    for (let i = 0; i < text.length; i++) bytes[at++] = text.charCodeAt(i);
    this.#length = at;
  }

  #endLine(): void {
    this.#bytes[this.#length++] = CR;
    this.#bytes[this.#length++] = LF;
  }

  #reserve(length: number): void {
    const needed = this.#length + length;
    if (needed > this.#bytes.length) this.#grow(needed);
  }

  #grow(needed: number): void {
    if (needed > this.limitBytes) throw tooLong(this.limitBytes);
    const doubled = Math.min(this.#bytes.length * 2, this.limitBytes);
    const size = Math.max(needed, doubled);
    const isLong = size > RETAINED_BYTES;
    // A borrowed buffer may be longer, but the limit is checked only when the buffer is full.
    const grown =
      isLong && this.#pool !== undefined
        ? this.#pool.take(size).subarray(0, this.limitBytes)
        : new Uint8Array(size);
    grown.set(this.#bytes.subarray(0, this.#length));
    if (this.#own !== undefined) this.#pool?.give(this.#bytes);
    else if (isLong) this.#own = this.#bytes;
    this.#bytes = grown;
  }
}

/** Caches one writer for short-lived replies, because creating a writer allocates a buffer. */
export class SpareWriter {
  #spare: RespWriter | undefined;

  /** Returns an empty writer. A writer that is never given back is garbage collected. */
  take(protocol: 2 | 3, limitBytes = Number.POSITIVE_INFINITY): RespWriter {
    const writer = this.#spare ?? new RespWriter();
    this.#spare = undefined;
    writer.protocol = protocol;
    writer.limitBytes = limitBytes;
    writer.keepsAll = false;
    return writer;
  }

  /** Takes a writer back. Views of its output stay valid until the next take(). */
  give(writer: RespWriter): void {
    writer.clear();
    this.#spare = writer;
  }
}

/** Formats a double as RESP3 does. */
export function doubleText(value: number): string {
  if (Number.isNaN(value)) return "nan";
  if (value === Number.POSITIVE_INFINITY) return "inf";
  if (value === Number.NEGATIVE_INFINITY) return "-inf";
  return Object.is(value, -0) ? "-0" : String(value);
}
