// The digest of a key: 64 bits that are the same on every node, and well distributed even if keys
// differ in few characters. It selects the key's leaf in the anti-entropy digests, and the factor
// with which the key counts there. It is not cryptographic, so anyone can find keys that collide.

const FIRST: u64 = 0x9e3779b97f4a7c15;
const LAST: u64 = 0xd6e8feb86659fd93;
const BOTH: u64 = 0xa0761d6478bd642f;

/** Returns the digest of `length` bytes at `pointer`. Reads up to 7 bytes past their end. */
// @ts-ignore: decorator
@inline
export function keyDigest(pointer: u32, length: u32): u64 {
  if (length >= 8 && length <= 16) return blend(load<u64>(pointer), load<u64>(pointer + length - 8), length);
  return length == 0 ? 0 : otherDigest(pointer, length);
}

function otherDigest(pointer: u32, length: u32): u64 {
  if (length < 8) return blend(load<u64>(pointer) << ((8 - length) << 3), 0, length);
  const last = pointer + length - 8;
  let first = load<u64>(pointer);
  for (let at = pointer + 8; at < last; at += 8) first = blend(first, load<u64>(at), length);
  return blend(first, load<u64>(last), length);
}

// @ts-ignore: decorator
@inline
function blend(first: u64, last: u64, length: u32): u64 {
  // The upper bits of a product depend on all bits of its factors, but the lower bits on few. The
  // rotation swaps the halves.
  const word = rotl((first ^ <u64>length) * FIRST, 32) + last * LAST;
  const product = (word ^ (word >> 29)) * BOTH;
  return product ^ (product >> 32);
}
