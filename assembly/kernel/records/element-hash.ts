// The hash function of logical digests. It equals src/digest/element-hash.ts, and works on two lanes
// of 32 bits so that JavaScript can compute it quickly too.

import { DIGEST_FACTOR, DIGEST_STRING, DIGEST_TAG } from "../../generated/digests";

/** The state of the current element. */
let low: u32 = 0;
let high: u32 = 0;
/** The sum of the finished elements, without a carry between the lanes. */
let lowSum: u32 = 0;
let highSum: u32 = 0;

/** Returns the sum of all elements since the last call. */
export function takeSum(): u64 {
  const sum = ((<u64>highSum) << 32) | lowSum;
  lowSum = 0;
  highSum = 0;
  return sum;
}

export function beginElement(tag: u32, detail: u64): void {
  low = tag;
  high = DIGEST_FACTOR.first;
  addNumber(detail);
}

// @ts-ignore: decorator
@inline
function nextLow(a: u32, b: u32, word: u64): u32 {
  return (
    rotl<u32>(a ^ (rotl<u32>(<u32>word * DIGEST_FACTOR.first, 15) * DIGEST_FACTOR.second), 13) + b
  );
}

// @ts-ignore: decorator
@inline
function nextHigh(a: u32, b: u32, word: u64): u32 {
  return (
    (rotl<u32>(
      b ^ (rotl<u32>(<u32>(word >> 32) * DIGEST_FACTOR.third, 16) * DIGEST_FACTOR.fourth),
      17,
    ) +
      a) *
    DIGEST_FACTOR.fifth
  );
}

export function addNumber(word: u64): void {
  low = nextLow(low, high, word);
  high = nextHigh(low, high, word);
}

/** Adds a length and the bytes, padded with zeros. Reads up to 7 bytes beyond their end. */
export function addBytes(at: u32, length: u32): void {
  let a = nextLow(low, high, length);
  let b = nextHigh(a, high, length);
  for (const end = at + length; at < end; at += 8) {
    let word = load<u64>(at);
    if (end - at < 8) word &= ((<u64>1) << ((end - at) << 3)) - 1;
    a = nextLow(a, b, word);
    b = nextHigh(a, b, word);
  }
  low = a;
  high = b;
}

export function endElement(): void {
  let a = (low ^ (low >> 16)) * DIGEST_FACTOR.second + high;
  let b = (high ^ (high >> 15)) * DIGEST_FACTOR.third + (a ^ (a >> 13));
  a = (a ^ (a >> 15)) * DIGEST_FACTOR.fourth + (b ^ (b >> 16));
  b = (b ^ (b >> 13)) * DIGEST_FACTOR.first + (a ^ (a >> 16));
  lowSum += a ^ (a >> 14);
  highSum += b ^ (b >> 15);
}

/** Returns the detail of a member of a sorted set. The scores 0 and -0 are equal. */
// @ts-ignore: decorator
@inline
export function scoreDetail(score: f64): u64 {
  return score == 0 ? 0 : reinterpret<u64>(score);
}

/** Adds the blocks of a string. Returns false, and adds nothing, if it may be a HyperLogLog. */
export function addString(at: u32, length: u32): bool {
  if (
    length >= 4 &&
    length < DIGEST_STRING.blockBytes &&
    load<u32>(at) == DIGEST_STRING.sketchMagic
  )
    return false;
  let offset: u32 = 0;
  do {
    beginElement(DIGEST_TAG.stringBlock, offset);
    addBytes(at + offset, min(length - offset, DIGEST_STRING.blockBytes));
    endElement();
    offset += DIGEST_STRING.blockBytes;
  } while (offset < length);
  return true;
}
