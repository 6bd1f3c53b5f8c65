// Copying and comparing a few bytes, as keys and values mostly are.

/** Copies `length` bytes, up to 32 of them without a call; the two places do not overlap. */
// @ts-ignore: decorator
@inline
export function copyBytes(to: u32, from: u32, length: u32): void {
  // From both ends, which may meet.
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
    // One to three bytes: the first, the middle one, and the last.
    const middle = length >> 1;
    const last = length - 1;
    store<u8>(to, load<u8>(from));
    store<u8>(to + middle, load<u8>(from + middle));
    store<u8>(to + last, load<u8>(from + last));
  }
}

/** The same for those who do not need a copy of it. */
export function copyCalled(to: u32, from: u32, length: u32): void {
  copyBytes(to, from, length);
}

/** Moves a few bytes up by one or two. */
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

/** Moves a few bytes that are behind `at + by` down to `at`; `by`: one or two. */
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

/** Whether two byte strings of one length are equal. */
export function sameBytes(a: u32, b: u32, length: u32): bool {
  return sameBytesOfEach(a, b, length);
}

/** The same for loops over many, which get a copy of it. */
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
  // Fewer than eight bytes: reading over the end is harmless, comparing over it is not.
  const shift = (8 - length) << 3;
  return length == 0 || load<u64>(a) << shift == load<u64>(b) << shift;
}

/**
 * Less than 0 if the first byte string comes before the second, 0 if they are equal, else more.
 * Reads up to 7 bytes behind them.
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

/** Keeps the loads from being optimised away. */
let loaded: u32 = 0;

/** Brings bytes into the cache, all at once, and up to 192 behind them. */
export function loadBytes(from: u32, end: u32): void {
  let seen: u32 = 0;
  for (let at = from; at < end; at += 256) seen ^= load<u32>(at) ^ load<u32>(at, 64) ^ load<u32>(at, 128) ^ load<u32>(at, 192);
  loaded = seen;
}
