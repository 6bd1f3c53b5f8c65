// MurmurHash64A, the hash function that Redis uses for HyperLogLog elements.

/** The factor 0xc6a4a7935bd1e995: its high half, and its low half with the two parts of that. */
const FACTOR_HIGH = 0xc6a4a793 | 0;
const FACTOR_LOW = 0x5bd1e995;
const FACTOR_LOW_TOP = FACTOR_LOW >>> 16;
const FACTOR_LOW_BOTTOM = FACTOR_LOW & 0xffff;
const SEED = 0xadc83b19 | 0;

/** A 64-bit number as two signed halves, which is several times faster than a BigInt. */
class Bits64 {
  high = 0;
  low = 0;

  /** Loads up to 8 bytes in little-endian order. */
  load(bytes: Uint8Array, from: number, end: number): this {
    let high = 0;
    let low = 0;
    for (let at = end - 1; at >= from; at--) {
      high = (high << 8) | (low >>> 24);
      low = (low << 8) | bytes[at]!;
    }
    this.high = high;
    this.low = low;
    return this;
  }

  xor({ high, low }: Bits64): this {
    this.high ^= high;
    this.low ^= low;
    return this;
  }

  /** Applies x ^= x >> 47. */
  fold(): this {
    this.low ^= this.high >>> 15;
    return this;
  }

  /** Multiplies by the factor. */
  multiply(): this {
    const { high, low } = this;
    const top = low >>> 16;
    const bottom = low & 0xffff;
    // The upper 32 bits of the product of the low halves are summed from 16-bit parts.
    const first = Math.imul(top, FACTOR_LOW_BOTTOM) + (Math.imul(bottom, FACTOR_LOW_BOTTOM) >>> 16);
    const second = bottom * FACTOR_LOW_TOP + (first & 0xffff);
    const carry = top * FACTOR_LOW_TOP + (first >>> 16) + (second >>> 16);
    this.high = (carry + Math.imul(low, FACTOR_HIGH) + Math.imul(high, FACTOR_LOW)) | 0;
    this.low = Math.imul(low, FACTOR_LOW);
    return this;
  }
}

export function murmur64(bytes: Uint8Array): Pick<Bits64, "high" | "low"> {
  const { length } = bytes;
  const hash = new Bits64();
  const part = new Bits64();
  hash.low = length;
  hash.multiply().low ^= SEED;
  let at = 0;
  for (; at + 8 <= length; at += 8) {
    part.load(bytes, at, at + 8);
    hash.xor(part.multiply().fold().multiply()).multiply();
  }
  if (at < length) hash.xor(part.load(bytes, at, length)).multiply();
  return hash.fold().multiply().fold();
}
