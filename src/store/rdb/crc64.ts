// The checksum of Redis's format: CRC-64 with the polynomial of Jones, lowest bit first, begun with
// 0. JavaScript has no fast numbers of 64 bits, so both halves of a sum are apart.

const LOW = 0xac4bc9b5 | 0;
const HIGH = 0x95ac9329 | 0;
const BYTES = 256;
/** Bytes that are added at a time. */
const STEP = 8;

/** What each byte does to the sum when 0 to 7 more stand behind it: both halves. */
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
 * What a sum becomes when so many zero bytes follow. The sum of two beginnings of equal length, one
 * XOR the other, tells both ends apart by it.
 */
export function behindZeros(sum: bigint, bytes: number): bigint {
  // What each bit of a sum becomes, by powers of two.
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

/** The checksum of bytes that come in pieces. */
export class Crc64 {
  #low = 0;
  #high = 0;

  get value(): bigint {
    return (BigInt(this.#high >>> 0) << 32n) | BigInt(this.#low >>> 0);
  }

  add(bytes: Uint8Array): this {
    const { lows, highs } = SUMS;
    let [low, high] = [this.#low, this.#high];
    let at = 0;
    for (const end = bytes.length - STEP + 1; at < end; at += STEP) {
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
    for (; at < bytes.length; at++) {
      const byte = (low ^ bytes[at]!) & 0xff;
      low = lows[byte]! ^ ((low >>> 8) | (high << 24));
      high = highs[byte]! ^ (high >>> 8);
    }
    [this.#low, this.#high] = [low, high];
    return this;
  }
}
