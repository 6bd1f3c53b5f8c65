// A fast 64-bit hash for the digests that members compare.

/**
 * Returns a hash that is suitable for summing into a digest. It does not resist deliberate
 * collisions.
 */
export function hash64(bytes: Uint8Array): bigint {
  let low = 0x811c9dc5;
  let high = 0x9747b28c;
  for (const byte of bytes) {
    low = Math.imul(low ^ byte, 0x01000193);
    high = Math.imul(((high << 5) | (high >>> 27)) ^ byte, 0x85ebca6b);
  }
  // The hashes are summed, so mix the bits well even for inputs with few bits set.
  low = Math.imul(low ^ (low >>> 15), 0x2c1b3c6d) ^ high;
  high = Math.imul(high ^ (high >>> 13), 0x297a2d39) ^ (low >>> 16);
  return (BigInt(high >>> 0) << 32n) | BigInt(low >>> 0);
}
