// The checksum of the RDB format: CRC-64 with the Jones polynomial, reflected, with an initial
// value of 0. JavaScript has no fast 64-bit integers, so the two halves of the checksum are stored
// separately.

const LOW = 0xac4bc9b5 | 0;
const HIGH = 0x95ac9329 | 0;
const BYTES = 256;
/** The number of bytes that are processed in one step. */
const STEP = 8;

/**
 * Slicing-by-8 tables, one for each half: the effect of a byte that is followed by 0 to 7 more
 * bytes.
 */
const SUMS = makeSums();

function makeSums(): { readonly lows: Int32Array; readonly highs: Int32Array } {
  const lows = new Int32Array(BYTES * STEP);
  const highs = new Int32Array(BYTES * STEP);
  for (let byte = 0; byte < BYTES; byte++) {
    let [low, high] = [byte, 0];
    for (let bit = 0; bit < 8; bit++) {
      const isOdd = (low & 1) === 1;
      low = (low >>> 1) | (high << 31);
      high >>>= 1;
      if (isOdd) [low, high] = [low ^ LOW, high ^ HIGH];
    }
    lows[byte] = low;
    highs[byte] = high;
  }
  for (let at = BYTES; at < lows.length; at++) {
    const [low, high] = [lows[at - BYTES]!, highs[at - BYTES]!];
    lows[at] = lows[low & 0xff]! ^ ((low >>> 8) | (high << 24));
    highs[at] = highs[low & 0xff]! ^ (high >>> 8);
  }
  return { lows, highs };
}

/**
 * Returns the checksum that results if `bytes` zero bytes are appended. The CRC is linear: if a
 * prefix of the data is replaced by another of equal length, the checksum changes by the result of
 * this function for the XOR of the two prefixes' checksums.
 */
export function behindZeros(sum: bigint, bytes: number): bigint {
  // The effect of 1, 2, 4 and so on zero bytes on each bit of the checksum.
  let bits = Array.from({ length: 64 }, (_, bit) => behindZero(1n << BigInt(bit)));
  let result = sum;
  for (let left = bytes; left > 0; left = Math.floor(left / 2)) {
    const apply = (value: bigint) =>
      bits.reduce((all, one, bit) => (((value >> BigInt(bit)) & 1n) === 0n ? all : all ^ one), 0n);
    if (left % 2 === 1) result = apply(result);
    bits = bits.map(apply);
  }
  return result;
}

const behindZero = (sum: bigint): bigint =>
  new Crc64().add(Uint8Array.of(Number(sum & 0xffn))).value ^ (sum >> 8n);

/** Computes a checksum incrementally. */
export class Crc64 {
  #low = 0;
  #high = 0;

  get value(): bigint {
    return (BigInt(this.#high >>> 0) << 32n) | BigInt(this.#low >>> 0);
  }

  /** The lower and the upper 32 bits of `value`, which need no bigint. */
  get low(): number {
    return this.#low >>> 0;
  }

  get high(): number {
    return this.#high >>> 0;
  }

  /** Adds the bytes from the offset `from` up to `to`. */
  add(bytes: Uint8Array, from = 0, to = bytes.length): this {
    const { lows, highs } = SUMS;
    let low = this.#low;
    let high = this.#high;
    let at = from;
    for (const end = to - STEP + 1; at < end; at += STEP) {
      const one =
        low ^
        (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24));
      const two =
        high ^
        (bytes[at + 4]! | (bytes[at + 5]! << 8) | (bytes[at + 6]! << 16) | (bytes[at + 7]! << 24));
      const a = 0x700 | (one & 0xff);
      const b = 0x600 | ((one >>> 8) & 0xff);
      const c = 0x500 | ((one >>> 16) & 0xff);
      const d = 0x400 | (one >>> 24);
      const e = 0x300 | (two & 0xff);
      const f = 0x200 | ((two >>> 8) & 0xff);
      const g = 0x100 | ((two >>> 16) & 0xff);
      const h = two >>> 24;
      low = lows[a]! ^ lows[b]! ^ lows[c]! ^ lows[d]! ^ lows[e]! ^ lows[f]! ^ lows[g]! ^ lows[h]!;
      high =
        highs[a]! ^
        highs[b]! ^
        highs[c]! ^
        highs[d]! ^
        highs[e]! ^
        highs[f]! ^
        highs[g]! ^
        highs[h]!;
    }
    for (; at < to; at++) {
      const byte = (low ^ bytes[at]!) & 0xff;
      low = lows[byte]! ^ ((low >>> 8) | (high << 24));
      high = highs[byte]! ^ (high >>> 8);
    }
    this.#low = low;
    this.#high = high;
    return this;
  }
}
