// Copies and compares byte strings. Optimized for short strings, because most keys and values are
// short.

/**
 * Copies `length` bytes between regions that must not overlap. Up to 32 bytes are copied without
 * calling memory.copy().
 */
// @ts-ignore: decorator
@inline
export function copyBytes(to: u32, from: u32, length: u32): void {
  // Copy one chunk from each end. The two chunks may overlap.
  if (length > 16) {
    if (length > 32) {
      memory.copy(to, from, length);
      return;
    }
    v128.store(to, v128.load(from));
    v128.store(to + length - 16, v128.load(from + length - 16));
  } else if (length >= 8) {
    store<u64>(to, load<u64>(from));
    store<u64>(to + length - 8, load<u64>(from + length - 8));
  } else if (length >= 4) {
    store<u32>(to, load<u32>(from));
    store<u32>(to + length - 4, load<u32>(from + length - 4));
  } else if (length != 0) {
    // For one to three bytes, copy the first, middle and last byte.
    const middle = length >> 1;
    const last = length - 1;
    store<u8>(to, load<u8>(from));
    store<u8>(to + middle, load<u8>(from + middle));
    store<u8>(to + last, load<u8>(from + last));
  }
}

/** Non-inlined version of copyBytes(), for callers outside hot paths. */
export function copyCalled(to: u32, from: u32, length: u32): void {
  copyBytes(to, from, length);
}

/** Moves `length` bytes at `at` up by `by` bytes (1 or 2). Intended for short strings. */
export function moveUp(at: u32, length: u32, by: u32): void {
  let end = at + length;
  if (length < 8) {
    while (end != at) {
      end--;
      store<u8>(end + by, load<u8>(end));
    }
    return;
  }
  const first = load<u64>(at);
  while (end - at >= 8) {
    end -= 8;
    store<u64>(end + by, load<u64>(end));
  }
  store<u64>(at + by, first);
}

/** Moves `length` bytes from `at + by` down to `at`. `by` is 1 or 2. Intended for short strings. */
export function moveDown(at: u32, length: u32, by: u32): void {
  const end = at + length;
  let to = at;
  if (length < 8) {
    for (; to != end; to++) store<u8>(to, load<u8>(to + by));
    return;
  }
  const last = load<u64>(end - 8 + by);
  for (; end - to >= 8; to += 8) store<u64>(to, load<u64>(to + by));
  store<u64>(end - 8, last);
}

/** Returns true if two byte strings of the same length are equal. */
export function sameBytes(a: u32, b: u32, length: u32): bool {
  return sameBytesOfEach(a, b, length);
}

/** Inlined version of sameBytes(), for loops that compare many strings. */
// @ts-ignore: decorator
@inline
export function sameBytesOfEach(a: u32, b: u32, length: u32): bool {
  if (length >= 8) {
    const last = length - 8;
    for (let i: u32 = 0; i < last; i += 8) {
      if (load<u64>(a + i) != load<u64>(b + i)) return false;
    }
    return load<u64>(a + last) == load<u64>(b + last);
  }
  // With fewer than eight bytes, reading past the end is harmless, but the extra bytes must be
  // shifted out before the comparison.
  const shift = (8 - length) << 3;
  return length == 0 || load<u64>(a) << shift == load<u64>(b) << shift;
}

/**
 * Compares two byte strings lexicographically. Returns a negative number if `a` sorts first, 0 if
 * they are equal, and a positive number otherwise. Reads up to 7 bytes past their ends.
 */
export function compareBytes(a: u32, aLength: u32, b: u32, bLength: u32): i32 {
  const shared = min(aLength, bLength);
  for (let i: u32 = 0; i < shared; i += 8) {
    const unlike = load<u64>(a + i) ^ load<u64>(b + i);
    if (unlike == 0) continue;
    const at = i + (<u32>ctz(unlike) >> 3);
    if (at < shared) return <i32>load<u8>(a + at) - <i32>load<u8>(b + at);
  }
  return <i32>aLength - <i32>bLength;
}

/** Stores the result of loadBytes() so that the compiler does not remove the loads. */
let loaded: u32 = 0;

/**
 * Prefetches [from, end) into the CPU cache with independent loads. May read up to 192 bytes past
 * the end.
 */
export function loadBytes(from: u32, end: u32): void {
  let seen: u32 = 0;
  for (let at = from; at < end; at += 256) seen ^= load<u32>(at) ^ load<u32>(at, 64) ^ load<u32>(at, 128) ^ load<u32>(at, 192);
  loaded = seen;
}
