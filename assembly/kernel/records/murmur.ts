// MurmurHash2 by Austin Appleby, which Redis uses for HyperLogLogs and Bloom filters. Both functions
// read up to 7 bytes past the end of their input.

const FACTOR_64: u64 = 0xc6a4a7935bd1e995;
const FACTOR_32: u32 = 0x5bd1e995;

/** Returns the hash of the variant MurmurHash64A. */
export function murmur64(at: u32, length: u32, seed: u64): u64 {
  let hash = seed ^ (<u64>length * FACTOR_64);
  for (; length >= 8; length -= 8) {
    const part = load<u64>(at) * FACTOR_64;
    hash = (hash ^ ((part ^ (part >> 47)) * FACTOR_64)) * FACTOR_64;
    at += 8;
  }
  if (length != 0) hash = (hash ^ firstBytes(at, length)) * FACTOR_64;
  hash = (hash ^ (hash >> 47)) * FACTOR_64;
  return hash ^ (hash >> 47);
}

export function murmur32(at: u32, length: u32, seed: u32): u32 {
  let hash = seed ^ length;
  for (; length >= 4; length -= 4) {
    const part = load<u32>(at) * FACTOR_32;
    hash = (hash * FACTOR_32) ^ ((part ^ (part >> 24)) * FACTOR_32);
    at += 4;
  }
  if (length != 0) hash = (hash ^ <u32>firstBytes(at, length)) * FACTOR_32;
  hash = (hash ^ (hash >> 13)) * FACTOR_32;
  return hash ^ (hash >> 15);
}

function firstBytes(at: u32, length: u32): u64 {
  return load<u64>(at) & ((u64(1) << u64(length << 3)) - 1);
}
