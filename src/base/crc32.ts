/**
 * CRC-32 (ISO 3309, as in zlib) in JavaScript. For short inputs it is faster than calling
 * WebAssembly or zlib.
 */

/**
 * Returns the unsigned CRC-32 of `bytes`, which detects any single-bit error. To checksum input in
 * pieces, pass the CRC of the preceding bytes as `previous`.
 */
export function crc32(bytes: Uint8Array, previous = 0): number {
  let crc = ~previous;
  let at = 0;
  // Slicing-by-8: process eight bytes per step, with one lookup table per byte position.
  for (const end = bytes.length - 7; at < end; at += 8) {
    const first =
      crc ^ (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24));
    crc =
      BEFORE_7[first & 0xff]! ^
      BEFORE_6[(first >>> 8) & 0xff]! ^
      BEFORE_5[(first >>> 16) & 0xff]! ^
      BEFORE_4[first >>> 24]! ^
      BEFORE_3[bytes[at + 4]!]! ^
      BEFORE_2[bytes[at + 5]!]! ^
      BEFORE_1[bytes[at + 6]!]! ^
      LAST[bytes[at + 7]!]!;
  }
  for (; at < bytes.length; at++) crc = LAST[(crc ^ bytes[at]!) & 0xff]! ^ (crc >>> 8);
  return ~crc >>> 0;
}

/** A function with the arguments and the result of crc32(). */
export type Crc32 = (bytes: Uint8Array, previous?: number) => number;

/** Returns a CRC-32 function that passes long input to `native`, such as Runtime.crc32. */
export function crc32With(native: Crc32 | undefined): Crc32 {
  if (native === undefined) return crc32;
  return (bytes, previous = 0) =>
    bytes.length < MIN_NATIVE_BYTES ? crc32(bytes, previous) : native(bytes, previous);
}

/** From this length on, zlib and WebAssembly make up for the cost of the call. */
const MIN_NATIVE_BYTES = 512;

const POLYNOMIAL = 0xedb88320;

/** Lookup tables for a byte that comes last (LAST), or is followed by n more bytes (BEFORE_n). */
const LAST = Int32Array.from({ length: 256 }, (_, byte) => {
  let sum = byte;
  for (let bit = 0; bit < 8; bit++) sum = sum & 1 ? POLYNOMIAL ^ (sum >>> 1) : sum >>> 1;
  return sum;
});
const BEFORE_1 = nextTable(LAST);
const BEFORE_2 = nextTable(BEFORE_1);
const BEFORE_3 = nextTable(BEFORE_2);
const BEFORE_4 = nextTable(BEFORE_3);
const BEFORE_5 = nextTable(BEFORE_4);
const BEFORE_6 = nextTable(BEFORE_5);
const BEFORE_7 = nextTable(BEFORE_6);

function nextTable(sums: Int32Array): Int32Array {
  return sums.map((sum) => LAST[sum & 0xff]! ^ (sum >>> 8));
}
