// Bodies of requests between nodes: fields one after the other, integers little-endian, bytes behind their u32 length.

import { RingletError } from "./errors.ts";
import { GrowingBytes } from "./growing-bytes.ts";
import type { KnownNames } from "./known-names.ts";
import { latin1 } from "./latin1.ts";
import { u32At } from "./little-endian.ts";

const TEXT = new TextEncoder();
const UTF8 = new TextDecoder();
/** Up to so many characters, names and ids are written and read here: a call of the coders costs more than a message. */
const SHORT_TEXT = 64;
const WORD = 2 ** 32;
const ASCII_END = 0x7f;

/** Writes fields into one growing buffer. */
export class FieldWriter {
  readonly #out = new GrowingBytes();

  u8(value: number): this {
    const at = this.#out.take(1);
    this.#out.view.setUint8(at, value);
    return this;
  }

  u16(value: number): this {
    const at = this.#out.take(2);
    this.#out.view.setUint16(at, value, true);
    return this;
  }

  u32(value: number): this {
    const at = this.#out.take(4);
    this.#out.view.setUint32(at, value, true);
    return this;
  }

  u64(value: bigint): this {
    const at = this.#out.take(8);
    this.#out.view.setBigUint64(at, value, true);
    return this;
  }

  /** An integer from 0 on that a number holds exactly, as a u64. */
  integer(value: number): this {
    if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`no such field: ${value}`);
    const at = this.#out.take(8);
    // Without a BigInt for each, of which a message has many.
    this.#out.view.setUint32(at, value, true);
    this.#out.view.setUint32(at + 4, value / WORD, true);
    return this;
  }

  bytes(value: Uint8Array): this {
    this.u32(value.length);
    this.#out.add(value);
    return this;
  }

  /** Leaves room for so many bytes, which are written later; where they begin. */
  skip(bytes: number): number {
    return this.#out.take(bytes);
  }

  /** What was written since skip(4) returned `begun` becomes one field of bytes. */
  endBytes(begun: number): void {
    this.#out.view.setUint32(begun, this.#out.length - begun - 4, true);
  }

  /** Text as UTF-8. */
  text(value: string): this {
    const { length } = value;
    if (length > SHORT_TEXT) return this.bytes(TEXT.encode(value));
    const start = this.#out.length;
    const at = this.u32(length).#out.take(length);
    const { bytes } = this.#out;
    for (let index = 0; index < length; index++) {
      const code = value.charCodeAt(index);
      if (code > ASCII_END) {
        this.#out.length = start;
        return this.bytes(TEXT.encode(value));
      }
      bytes[at + index] = code;
    }
    return this;
  }

  /** A count, and each of the byte strings. */
  list(values: readonly Uint8Array[]): this {
    this.u32(values.length);
    for (const value of values) this.bytes(value);
    return this;
  }

  /** Bytes that have been written. */
  get length(): number {
    return this.#out.length;
  }

  /** What has been written. */
  done(): Uint8Array {
    return this.#out.taken;
  }

  /** Begins anew in the same memory, behind the first `kept` bytes: what done() gave is overwritten. */
  clear(kept = 0): this {
    this.#out.length = kept;
    return this;
  }
}

/** Reads what a FieldWriter wrote. Every method throws RingletError MALFORMED_REQUEST where the bytes end too soon. */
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

  /** A u64 that a number holds exactly. */
  integer(): number {
    const at = this.#take(8);
    const value = u32At(this.#bytes, at + 4) * WORD + u32At(this.#bytes, at);
    if (!Number.isSafeInteger(value)) throw malformed();
    return value;
  }

  /** A view of the bytes that are read. */
  bytes(): Uint8Array {
    const length = this.u32();
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  text(): string {
    const bytes = this.bytes();
    if (bytes.length > SHORT_TEXT) return UTF8.decode(bytes);
    for (let at = 0; at < bytes.length; at++) if (bytes[at]! > ASCII_END) return UTF8.decode(bytes);
    return latin1(bytes);
  }

  /** As text(), for one that is most likely known. */
  name(names: KnownNames): string {
    const length = this.u32();
    return names.of(this.#bytes, this.#take(length), length);
  }

  list(): Uint8Array[] {
    const values: Uint8Array[] = [];
    // Each takes four bytes at least, so a wrong count ends at the end of the bytes.
    for (let left = this.u32(); left > 0; left--) values.push(this.bytes());
    return values;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** Throws unless everything has been read. */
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
    "a request from another node cannot be read, and was not run. Do both nodes run the same version?",
  );
