// The memory of rdb.wasm. It has a fixed size, because the host reads the keys that do not fit.

import { READ_KEY_AT } from "../generated/rdb";

/** The longest string, before or after decompression, and the longest key. */
export const MAX_STRING_BYTES: u32 = 1 << 20;
export const MAX_KEY_BYTES: u32 = 1 << 12;
/** Holds a key, a field and a value of the maximum size. */
export const INPUT_BYTES: u32 = 3 * MAX_STRING_BYTES;
export const OUTPUT_BYTES: u32 = 4 * MAX_STRING_BYTES;
/** Copies work in whole vectors, so they read and write up to this far beyond their end. */
export const SLACK_BYTES: u32 = 64;
const SLOT_COUNT: u32 = 16384;
export const PAGE_BYTES: u32 = 1 << 16;
/** One call of the reader digests up to this many keys, and ends after this many bytes of names. */
export const MAX_READ_KEYS: u32 = 4096;
export const MAX_NAMES_BYTES: u32 = 128 * 1024;

/** The name of the current key. */
export const key: u32 = (<u32>__heap_base + 15) & ~15;
/** One byte for each hash slot, which is 1 if the slot's keys are wanted. */
export const slots: u32 = key + MAX_KEY_BYTES + SLACK_BYTES;
/** An entry (READ_KEY_AT) for each key that the reader has digested, and the names of these keys. */
export const readKeyList: u32 = slots + SLOT_COUNT;
export const names: u32 = readKeyList + MAX_READ_KEYS * READ_KEY_AT.next;
/** A window of the file. */
export const input: u32 = names + MAX_NAMES_BYTES + MAX_KEY_BYTES + 2 * SLACK_BYTES;
/** Two buffers for decoded strings, since a field and its value are needed together. */
export const firstScratch: u32 = input + INPUT_BYTES + SLACK_BYTES;
export const secondScratch: u32 = firstScratch + MAX_STRING_BYTES + SLACK_BYTES;
export const output: u32 = secondScratch + MAX_STRING_BYTES + SLACK_BYTES;

/** Allocates all regions. Returns false if the runtime has too little memory. */
export function reserve(): bool {
  const pages = <i32>((output + OUTPUT_BYTES + SLACK_BYTES + PAGE_BYTES - 1) / PAGE_BYTES);
  return pages <= memory.size() || memory.grow(pages - memory.size()) >= 0;
}

/** Copies between regions that do not overlap. May use SLACK_BYTES after both of them. */
@inline
export function copyBytes(to: u32, from: u32, length: u32): void {
  if (length > 512) memory.copy(to, from, length);
  else
    for (let done: u32 = 0; done < length; done += 16)
      v128.store(to + done, v128.load(from + done));
}
