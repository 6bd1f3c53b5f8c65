// Binary encoding of requests between nodes. Fields are concatenated, integers are little-endian,
// and byte strings have a u32 length prefix.

import { ByteWriter } from "./byte-writer.ts";
import { RingletError } from "./errors.ts";
import type { KnownNames } from "./known-names.ts";
import { latin1 } from "./latin1.ts";
import { u32At } from "./little-endian.ts";
import { decodeUtf8 } from "./utf8.ts";

const TEXT = new TextEncoder();
/**
 * ASCII strings up to this length are converted by hand, because one call to TextEncoder or
 * TextDecoder costs more than processing a whole message.
 */
const SHORT_TEXT = 64;
const MAX_NAMES = 64;
const WORD = 2 ** 32;
const ASCII_END = 0x7f;

/** Writes fields into a growing buffer. */
export class FieldWriter extends ByteWriter {
  /** The encodings of the strings that name() has written. */
  #names: Map<string, Uint8Array> | undefined;

  /** Writes a non-negative safe integer as a u64. */
  integer(value: number): this {
    if (!Number.isSafeInteger(value) || value < 0)
      throw new RangeError(`field value is not a non-negative safe integer: ${value}`);
    const at = this.out.take(8);
    // Write two halves to avoid allocating a BigInt. A message has many such fields.
    this.out.view.setUint32(at, value, true);
    this.out.view.setUint32(at + 4, value / WORD, true);
    return this;
  }

  bytes(value: Uint8Array): this {
    this.u32(value.length);
    this.out.add(value);
    return this;
  }

  /** Reserves space to be filled in later, and returns its offset. */
  skip(bytes: number): number {
    return this.out.take(bytes);
  }

  /**
   * Turns everything written since skip(4) returned `begun` into one byte string, by filling in its
   * length.
   */
  endBytes(begun: number): void {
    this.out.view.setUint32(begun, this.out.length - begun - 4, true);
  }

  /** Writes a string as UTF-8. */
  text(value: string): this {
    const { length } = value;
    if (length > SHORT_TEXT) return this.bytes(TEXT.encode(value));
    const start = this.out.length;
    const at = this.u32(length).out.take(length);
    const { bytes } = this.out;
    for (let index = 0; index < length; index++) {
      const code = value.charCodeAt(index);
      if (code > ASCII_END) {
        this.out.length = start;
        return this.bytes(TEXT.encode(value));
      }
      bytes[at + index] = code;
    }
    return this;
  }

  /** Like text(), for a string that this writer writes again and again, such as a member's name. */
  name(value: string): this {
    this.#names ??= new Map();
    let field = this.#names.get(value);
    if (field === undefined) {
      if (this.#names.size === MAX_NAMES) this.#names.clear();
      field = new FieldWriter().text(value).done();
      this.#names.set(value, field);
    }
    return this.raw(field);
  }

  /** Writes a count, followed by each byte string. */
  list(values: readonly Uint8Array[]): this {
    this.u32(values.length);
    for (const value of values) this.bytes(value);
    return this;
  }

  /** The number of bytes written. */
  get length(): number {
    return this.out.length;
  }
}

/**
 * Reads the output of FieldWriter. Every method throws RingletError MALFORMED_REQUEST if the input
 * is truncated.
 */
export class FieldReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  u8(): number {
    return this.#bytes[this.#take(1)]!;
  }

  u16(): number {
    const at = this.#take(2);
    return this.#bytes[at]! | (this.#bytes[at + 1]! << 8);
  }

  u32(): number {
    return u32At(this.#bytes, this.#take(4));
  }

  u64(): bigint {
    const at = this.#take(8);
    return (BigInt(u32At(this.#bytes, at + 4)) << 32n) | BigInt(u32At(this.#bytes, at));
  }

  /** Reads a u64 that must be a safe integer. */
  integer(): number {
    const at = this.#take(8);
    const low = u32At(this.#bytes, at);
    const high = u32At(this.#bytes, at + 4);
    // V8 would allocate the result of the multiplication, and then every field that stores it.
    if (high === 0) return low;
    const value = high * WORD + low;
    if (!Number.isSafeInteger(value)) throw malformed();
    return value;
  }

  /** Reads a byte string. Returns a view, not a copy. */
  bytes(): Uint8Array {
    const length = this.u32();
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  text(): string {
    const bytes = this.bytes();
    if (bytes.length > SHORT_TEXT) return decodeUtf8(bytes);
    for (let at = 0; at < bytes.length; at++) if (bytes[at]! > ASCII_END) return decodeUtf8(bytes);
    return latin1(bytes);
  }

  /** Like text(), for a string that is probably cached in `names`. */
  name(names: KnownNames): string {
    const length = this.u32();
    return names.of(this.#bytes, this.#take(length), length);
  }

  list(): Uint8Array[] {
    const values: Uint8Array[] = [];
    // Each element takes at least four bytes, so a corrupt count fails at the end of the input.
    for (let left = this.u32(); left > 0; left--) values.push(this.bytes());
    return values;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** Throws if any input is left. */
  end(): void {
    if (!this.isAtEnd) throw malformed();
  }

  #take(length: number): number {
    const at = this.#at;
    if (at + length > this.#bytes.length) throw malformed();
    this.#at = at + length;
    return at;
  }
}

const malformed = (): RingletError =>
  new RingletError(
    "MALFORMED_REQUEST",
    "a request from another node is malformed and was not run. Check that both nodes run the same version",
  );
