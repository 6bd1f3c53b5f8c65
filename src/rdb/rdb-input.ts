// Reads the lengths, strings and numbers of the RDB format sequentially. The input can arrive in
// chunks, as it does from a large file.
//
//   length   00xxxxxx, or 01xxxxxx and a byte, or 0x80 and a u32, or 0x81 and a u64 (big-endian)
//   string   a length, followed by that many bytes
//            0xc0, 0xc1 or 0xc2, followed by a little-endian integer of 1, 2 or 4 bytes
//            0xc3, the compressed length, the original length, and LZF data

import { fromLatin1 } from "../base/latin1.ts";
import { u32At } from "../base/little-endian.ts";
import { unpackInPieces, unpackLzf } from "./lzf.ts";
import { broken, type RdbError } from "./rdb-error.ts";

/** The first bytes of long lengths and of specially encoded strings. */
const SPECIAL = {
  integer32: 0x80,
  integer64: 0x81,
  text8: 0xc0,
  text16: 0xc1,
  text32: 0xc2,
  lzf: 0xc3,
} as const;

const NO_BYTES = new Uint8Array(0);

/** A string that has been skipped, and can be read any number of times. */
export interface LongString {
  readonly length: number;
  /** Each piece is valid until the next is requested. Throws RdbError RDB_BROKEN. */
  pieces(): Iterable<Uint8Array>;
}

export class RdbInput {
  readonly #total: number;
  readonly #chunkAt: (position: number) => Uint8Array | undefined;
  #bytes: Uint8Array = NO_BYTES;
  #at = 0;
  /** The position of the current chunk in the input. */
  #begin: number;

  /**
   * `total` is the size of the input. `chunkAt` returns some bytes from a position on, which must
   * not be modified later. `start` is the position of the first byte to read.
   */
  constructor(total: number, chunkAt: (position: number) => Uint8Array | undefined, start = 0) {
    this.#begin = start;
    this.#total = total;
    this.#chunkAt = chunkAt;
  }

  static of(bytes: Uint8Array): RdbInput {
    const input = new RdbInput(bytes.length, () => undefined);
    input.#bytes = bytes;
    return input;
  }

  /** The number of bytes read so far. */
  get position(): number {
    return this.#begin + this.#at;
  }

  get left(): number {
    return this.#total - this.position;
  }

  /** Moves forward to a position. */
  skipTo(position: number): void {
    this.#at = position - this.#begin;
    if (this.#at <= this.#bytes.length) return;
    this.#begin = position;
    this.#bytes = NO_BYTES;
    this.#at = 0;
  }

  u8(): number {
    if (this.#at === this.#bytes.length) this.#advance();
    return this.#bytes[this.#at++]!;
  }

  /** Reads `length` bytes. The result stays valid, and the caller must not modify it. */
  take(length: number): Uint8Array {
    const end = this.#at + length;
    if (end > this.#bytes.length) return this.#gather(length);
    const part = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return part;
  }

  view(length: number): DataView {
    const { buffer, byteOffset } = this.take(length);
    return new DataView(buffer, byteOffset, length);
  }

  /** Reads a length. */
  length(): number {
    const first = this.u8();
    if (first < 0x40) return first;
    if (first < 0x80) return ((first & 63) << 8) | this.u8();
    if (first === SPECIAL.integer32) return this.view(4).getUint32(0);
    if (first === SPECIAL.integer64) return Number(this.view(8).getBigUint64(0));
    throw this.#broken("there is no length");
  }

  /** Reads the number of items that follow, each of which takes at least one byte. */
  count(): number {
    const count = this.length();
    if (count > this.left) throw this.#broken("it is cut off");
    return count;
  }

  /** Reads a length that may need all 64 bits. */
  integer(): bigint {
    const first = this.u8();
    if (first === SPECIAL.integer64) return this.view(8).getBigUint64(0);
    this.#at--;
    return BigInt(this.length());
  }

  string(): Uint8Array {
    const first = this.u8();
    if (first < 0x40) return this.take(first);
    switch (first) {
      case SPECIAL.text8:
        return decimalBytes((this.u8() << 24) >> 24);
      case SPECIAL.text16: {
        const bytes = this.take(2);
        return decimalBytes(((bytes[1]! << 24) >> 16) | bytes[0]!);
      }
      case SPECIAL.text32:
        return decimalBytes(u32At(this.take(4), 0) | 0);
      case SPECIAL.lzf: {
        const packed = this.length();
        const whole = this.length();
        return unpackLzf(this.take(packed), whole);
      }
      default:
        // Put the first byte back. It is always in the current chunk, because it has just been
        // read.
        this.#at--;
        return this.take(this.length());
    }
  }

  /** Like string(), for a string that may be too long to hold in memory. */
  longString(): LongString {
    const first = this.u8();
    const isPacked = first === SPECIAL.lzf;
    if (!isPacked) this.#at--;
    if (!isPacked && first >= SPECIAL.text8) {
      const text = this.string();
      return { length: text.length, pieces: () => [text] };
    }
    const stored = this.length();
    const length = isPacked ? this.length() : stored;
    if (stored > this.left) throw this.#broken("it is cut off");
    const start = this.fork();
    this.skipTo(this.position + stored);
    const pieces = () =>
      isPacked ? unpackInPieces(start.fork(), stored, length) : start.fork().#pieces(length);
    return { length, pieces };
  }

  /** Returns an independent reader at the same position. */
  fork(): RdbInput {
    const input = new RdbInput(this.#total, this.#chunkAt, this.#begin);
    input.#bytes = this.#bytes;
    input.#at = this.#at;
    return input;
  }

  *#pieces(length: number): Generator<Uint8Array, void, void> {
    for (const end = this.position + length; this.position < end;) {
      if (this.#at === this.#bytes.length) this.#advance();
      yield this.take(Math.min(end - this.position, this.#bytes.length - this.#at));
    }
  }

  #gather(length: number): Uint8Array {
    if (length > this.left) throw this.#broken("it is cut off");
    const whole = new Uint8Array(length);
    let filled = 0;
    for (const part of this.#pieces(length)) {
      whole.set(part, filled);
      filled += part.length;
    }
    return whole;
  }

  #advance(): void {
    const next = this.#chunkAt(this.position);
    if (next === undefined || next.length === 0) throw this.#broken("it is cut off");
    this.#begin += this.#bytes.length;
    this.#bytes = next;
    this.#at = 0;
  }

  #broken(what: string): RdbError {
    return broken(`${what}, at byte ${this.position}`);
  }
}

const decimalBytes = (value: number): Uint8Array => fromLatin1(String(value));
