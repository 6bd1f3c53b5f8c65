/**
 * A set of the leaves of a range's digest tree. In memory it is a bitmap, which is the form that
 * the kernel takes. On the wire it has the shorter of two forms:
 *
 *   0 u16 number of leaves   then a u16 for each leaf
 *   0 u16 65535              then a bitmap of 2^bits bits
 */
export interface LeafSet {
  readonly bits: number;
  readonly bitmap: Uint8Array;
  readonly size: number;
}

const AS_BITMAP = 0xffff;

export function leafSet(bits: number, leaves: readonly number[]): LeafSet {
  const bitmap = new Uint8Array(bitmapBytes(bits));
  for (const leaf of leaves) bitmap[leaf >>> 3]! |= 1 << (leaf & 7);
  return { bits, bitmap, size: leaves.length };
}

export function encodeLeaves({ bitmap, size }: LeafSet): Uint8Array {
  const isShorter = size < AS_BITMAP && 2 * size < bitmap.length;
  const bytes = new Uint8Array(2 + (isShorter ? 2 * size : bitmap.length));
  const data = new DataView(bytes.buffer);
  data.setUint16(0, isShorter ? size : AS_BITMAP, true);
  if (!isShorter) {
    bytes.set(bitmap, 2);
    return bytes;
  }
  let at = 2;
  for (let index = 0; index < bitmap.length; index++) {
    for (let rest = bitmap[index]!, leaf = 8 * index; rest !== 0; rest >>>= 1, leaf++) {
      if ((rest & 1) === 0) continue;
      data.setUint16(at, leaf, true);
      at += 2;
    }
  }
  return bytes;
}

/**
 * Decodes the set at offset `at`, and returns it with its end offset. Returns undefined if the
 * bytes are malformed.
 */
export function decodeLeaves(
  bytes: Uint8Array,
  at: number,
  bits: number,
): { leaves: LeafSet; end: number } | undefined {
  if (at + 2 > bytes.length) return undefined;
  const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const size = data.getUint16(at, true);
  const first = at + 2;
  if (size === AS_BITMAP) {
    const end = first + bitmapBytes(bits);
    if (end > bytes.length) return undefined;
    const bitmap = bytes.slice(first, end);
    return { leaves: { bits, bitmap, size: countBits(bitmap) }, end };
  }
  const end = first + 2 * size;
  if (end > bytes.length) return undefined;
  const leaves = Array.from({ length: size }, (_, i) => data.getUint16(first + 2 * i, true));
  if (leaves.some((leaf) => leaf >= 2 ** bits)) return undefined;
  return { leaves: leafSet(bits, leaves), end };
}

function bitmapBytes(bits: number): number {
  return Math.max(1, 2 ** bits / 8);
}

function countBits(bytes: Uint8Array): number {
  let count = 0;
  for (const byte of bytes) for (let rest = byte; rest !== 0; rest &= rest - 1) count++;
  return count;
}
