// Compresses strings with LZF. The result must equal that of LzfPacker in src/rdb/lzf.ts, because
// a script in a strict database can store the reply of MDUMP, whichever encoder its member has.

import { LZF } from "../generated/rdb";

const MAX_HASH_BITS: u32 = 14;
const POSITIONS_BYTES: u32 = 4 << MAX_HASH_BITS;
/**
 * The last position of each three-byte sequence, by hash. Positions continue from one string to the
 * next, so that the table need not be cleared.
 */
const positions: u32 = <u32>memory.data(POSITIONS_BYTES, 4);
let firstPosition: u32 = 1;

/**
 * Compresses `length` bytes at `from` to `start`, and returns the compressed length. Returns 0 if
 * compression would save almost nothing. May read SLACK_BYTES after the string.
 */
export function packLzf(from: u32, length: u32, start: u32): u32 {
  if (length < LZF.minBytes) return 0;
  if (firstPosition > <u32>i32.MAX_VALUE - length) {
    memory.fill(positions, 0, POSITIONS_BYTES);
    firstPosition = 1;
  }
  const before = firstPosition;
  firstPosition += length;
  const shift: u32 = 32 - (length < 256 ? 8 : length < 4096 ? 11 : MAX_HASH_BITS);
  const limit = start + length - (length >> 4) - 8;
  // `run` is the address of the control byte that holds the length of the current literal run.
  let run = start;
  let to = start + 1;
  let probe = LZF.probeBytes;
  for (let at: u32 = 0; at < length;) {
    if (to > limit) return 0;
    if (at >= probe) {
      if (to - start > at - (at >> 4)) return 0;
      probe = length;
    }
    const word = load<u32>(from + at);
    const slot = positions + ((((bswap(word) >> 8) * 0x9e3779b1) >> shift) << 2);
    const seen = load<u32>(slot) - before;
    store<u32>(slot, before + at);
    // A position in an earlier string is negative, and so above `at`. A branch on that would be
    // mispredicted often.
    const isEarlier = seen < at;
    const difference = (load<u32>(from + select<u32>(seen, 0, isEarlier)) ^ word) << 8;
    if ((difference | <u32>!isEarlier) != 0 || at - seen > LZF.maxDistance || at + 2 >= length) {
      store<u8>(to++, <u8>word);
      at++;
      if (to - run > LZF.maxLiterals) {
        store<u8>(run, <u8>(LZF.maxLiterals - 1));
        run = to++;
      }
      continue;
    }
    const count = commonLength(from + seen, from + at, min(length - at, LZF.maxReference));
    to = putReference(endRun(run, to), at - seen - 1, count - 2);
    at += count;
    run = to++;
  }
  return endRun(run, to) - start;
}

@inline
function commonLength(one: u32, other: u32, most: u32): u32 {
  for (let count: u32 = 0; count < most; count += 8) {
    const difference = load<u64>(one + count) ^ load<u64>(other + count);
    if (difference != 0) return min(most, count + (<u32>ctz(difference) >> 3));
  }
  return most;
}

/** Completes a literal run, and returns its end. An empty run needs no control byte. */
@inline
function endRun(run: u32, to: u32): u32 {
  if (to - run == 1) return run;
  store<u8>(run, <u8>(to - run - 2));
  return to;
}

@inline
function putReference(at: u32, back: u32, count: u32): u32 {
  store<u8>(at++, <u8>((min(count, LZF.longLength) << 5) | (back >> 8)));
  if (count >= LZF.longLength) store<u8>(at++, <u8>(count - LZF.longLength));
  store<u8>(at, <u8>back);
  return at + 1;
}
