// Writes the RDB format into a growing buffer. The encodings are described in rdb-input.ts.

import { ByteWriter } from "../base/byte-writer.ts";
import { LzfPacker } from "./lzf.ts";

const SPECIAL = {
  integer32: 0x80,
  integer64: 0x81,
  text8: 0xc0,
  text16: 0xc1,
  text32: 0xc2,
  packed: 0xc3,
} as const;
const MAX_U32 = 2 ** 32 - 1;
/** The maximum length of a 32-bit integer as decimal text. */
const LONGEST = 11;
const [MINUS, ZERO, NINE] = [45, 48, 57];

export class RdbOutput extends ByteWriter {
  #packer: LzfPacker | undefined;

  get size(): number {
    return this.out.length;
  }

  f64(value: number): this {
    const at = this.out.take(8);
    this.out.view.setFloat64(at, value, true);
    return this;
  }

  length(value: number): this {
    if (value < 0x40) return this.u8(value);
    if (value < 0x4000) return this.u8(0x40 | (value >> 8)).u8(value & 0xff);
    if (value > MAX_U32) return this.integer(BigInt(value));
    const at = this.out.take(5);
    this.out.bytes[at] = SPECIAL.integer32;
    this.out.view.setUint32(at + 1, value);
    return this;
  }

  integer(value: bigint): this {
    if (value >= 0n && value <= MAX_U32) return this.length(Number(value));
    const at = this.out.take(9);
    this.out.bytes[at] = SPECIAL.integer64;
    this.out.view.setBigUint64(at + 1, BigInt.asUintN(64, value));
    return this;
  }

  /** Writes what precedes the LZF data of a string. */
  packedLengths(packedBytes: number, length: number): this {
    return this.u8(SPECIAL.packed).length(packedBytes).length(length);
  }

  /** Writes a string, as an integer or with LZF compression if that is shorter. */
  string(bytes: Uint8Array): this {
    const value = integerIn(bytes);
    if (value === undefined) {
      this.#packer ??= new LzfPacker();
      const packed = this.#packer.pack(bytes);
      if (packed === undefined) return this.length(bytes.length).raw(bytes);
      return this.packedLengths(packed.length, bytes.length).raw(packed);
    }
    if (value === (value << 24) >> 24) return this.u8(SPECIAL.text8).u8(value & 0xff);
    if (value === (value << 16) >> 16) return this.u8(SPECIAL.text16).u16(value & 0xffff);
    const at = this.out.take(5);
    this.out.bytes[at] = SPECIAL.text32;
    this.out.view.setInt32(at + 1, value, true);
    return this;
  }
}

/**
 * Returns the 32-bit integer whose canonical decimal text is `bytes`, or undefined if there is
 * none.
 */
function integerIn(bytes: Uint8Array): number | undefined {
  const { length } = bytes;
  if (length === 0 || length > LONGEST) return undefined;
  const from = bytes[0] === MINUS ? 1 : 0;
  if (length === from || (bytes[from] === ZERO && length > 1)) return undefined;
  let value = 0;
  for (let at = from; at < length; at++) {
    const digit = bytes[at]!;
    if (digit < ZERO! || digit > NINE!) return undefined;
    value = value * 10 + digit - ZERO!;
  }
  const signed = from === 1 ? -value : value;
  return signed === (signed | 0) ? signed : undefined;
}
