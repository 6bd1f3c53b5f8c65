// The 32-bit FNV-1a hash. It is fast for short input, and does not resist collisions.

const OFFSET_BASIS = 0x811c9dc5 | 0;
const PRIME = 0x01000193;

/** Hashes a range of bytes. Returns a signed integer. */
export function fnv1a(bytes: Uint8Array, from = 0, to = bytes.length, seed = OFFSET_BASIS): number {
  let hash = seed;
  for (let at = from; at < to; at++) hash = Math.imul(hash ^ bytes[at]!, PRIME);
  return hash;
}
