// A 64-bit hash for digests of data. It is the same on every node, and is not cryptographic.

/** Hashes bytes, starting from `seed`, by passing each word through the finalizer of SplitMix64. */
export function hashBytes(pointer: u32, length: u32, seed: u64): u64 {
  let hash = mix(seed ^ <u64>length);
  const whole = pointer + (length & ~7);
  for (let at = pointer; at < whole; at += 8) hash = mix(hash ^ load<u64>(at));
  const rest = length & 7;
  if (rest != 0) hash = mix(hash ^ (load<u64>(whole) & (((<u64>1) << (rest << 3)) - 1)));
  return hash;
}

/** Mixes the bits of a word. Different words give different results. */
// @ts-ignore: decorator
@inline
export function mix(word: u64): u64 {
  let z = word + 0x9e3779b97f4a7c15;
  z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
  z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
  return z ^ (z >> 31);
}
