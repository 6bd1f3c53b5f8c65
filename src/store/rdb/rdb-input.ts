// Bytes in Redis's own format, from the beginning to the end: lengths, strings and numbers. They
// may come in pieces, as of a long file.
//
//   length   00xxxxxx, 01xxxxxx and a byte, 0x80 and a u32, 0x81 and a u64: the highest byte first
//   string   a length, and so many bytes; 0xc0, 0xc1, 0xc2: an integer of 1, 2 or 4 bytes, the lowest first; 0xc3: two lengths, packed and whole, LZF

import { fromLatin1 } from "../../base/latin1.ts";
import { Crc64 } from "./crc64.ts";
import { unpackLzf } from "./lzf.ts";
import { broken, type RdbError } from "./rdb-error.ts";

/** The first byte of what is no plain length. */
const SPECIAL = {
  integer32: 0x80,
  integer64: 0x81,
  text8: 0xc0,
  text16: 0xc1,
  text32: 0xc2,
  lzf: 0xc3,
} as const;

export class RdbInput {
  readonly #total: number;
  readonly #more: () => Uint8Array | undefined;
  readonly #sum: Crc64 | undefined;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** Where the piece begins that is read now. */
  #begin = 0;
  /** Up to where in it the sum goes. */
  #summed = 0;

  /**
   * `total`: how many bytes there are; `more`: the next piece, which stays as it is. `sums`:
   * whether the checksum is wanted.
   */
  constructor(total: number, more: () => Uint8Array | undefined, sums = false) {
    this.#total = total;
    this.#more = more;
    this.#sum = sums ? new Crc64() : undefined;
  }

  static of(bytes: Uint8Array): RdbInput {
    let rest: Uint8Array | undefined = bytes;
    return new RdbInput(bytes.length, () => {
      const next = rest;
      rest = undefined;
      return next;
    });
  }

  /** Bytes that were read. */
  get position(): number {
    return this.#begin + this.#at;
  }

  get left(): number {
    return this.#total - this.position;
  }

  /** The checksum of all that was read. */
  get checksum(): bigint {
    this.#sumUp();
    return this.#sum!.value;
  }

  u8(): number {
    if (this.#at === this.#bytes.length) this.#advance();
    return this.#bytes[this.#at++]!;
  }

  /** So many bytes, which stay as they are and must not be changed. */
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

  /** A length, as a number. */
  length(): number {
    const first = this.u8();
    if (first < 0x40) return first;
    if (first < 0x80) return ((first & 63) << 8) | this.u8();
    if (first === SPECIAL.integer32) return this.view(4).getUint32(0);
    if (first === SPECIAL.integer64) return Number(this.view(8).getBigUint64(0));
    throw this.#broken("there is no length");
  }

  /** How many things follow, each of at least a byte. */
  count(): number {
    const count = this.length();
    if (count > this.left) throw this.#broken("it is cut off");
    return count;
  }

  /** A number that may need all of its 64 bits. */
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
        return textOf(this.view(1).getInt8(0));
      case SPECIAL.text16:
        return textOf(this.view(2).getInt16(0, true));
      case SPECIAL.text32:
        return textOf(this.view(4).getInt32(0, true));
      case SPECIAL.lzf: {
        const packed = this.length();
        const whole = this.length();
        return unpackLzf(this.take(packed), whole);
      }
      default:
        // A piece begins before its first byte only when nothing of it was read.
        this.#at--;
        return this.take(this.length());
    }
  }

  #gather(length: number): Uint8Array {
    if (length > this.left) throw this.#broken("it is cut off");
    const whole = new Uint8Array(length);
    for (let filled = 0; filled < length; ) {
      if (this.#at === this.#bytes.length) this.#advance();
      const part = this.#bytes.subarray(this.#at, this.#at + length - filled);
      whole.set(part, filled);
      filled += part.length;
      this.#at += part.length;
    }
    return whole;
  }

  #advance(): void {
    this.#sumUp();
    const next = this.#more();
    if (next === undefined || next.length === 0) throw this.#broken("it is cut off");
    this.#begin += this.#bytes.length;
    this.#bytes = next;
    this.#at = 0;
    this.#summed = 0;
  }

  #sumUp(): void {
    this.#sum?.add(this.#bytes.subarray(this.#summed, this.#at));
    this.#summed = this.#at;
  }

  #broken(what: string): RdbError {
    return broken(`${what}, at byte ${this.position}`);
  }
}

const textOf = (value: number): Uint8Array => fromLatin1(String(value));
