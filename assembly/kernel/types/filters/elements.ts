// Validates and stores the elements of the open Bloom filter. In a ring, two replicas can hold
// different bits under the same stamp, so the extra bytes of each element are a checksum of its value.

import { FILTER, FILTER_NAME_BYTES } from "../../../generated/filters";
import { bytesInLeaf, extraAt, setNewExtra, valueAt } from "../../collections/element";
import { kindOf } from "../../collections/shape";
import { isMerging, mergeAs, setMerging } from "../../disk/tracking";
import { RING } from "../../features";
import { bufferInit, bufferTake, bufferTruncate } from "../../memory/buffer";
import { liftCeiling, pagesLeft } from "../../memory/pages";
import { arenaHasRoom } from "../../records/arena";
import { mix } from "../../records/hash-bytes";
import { recordSize } from "../../records/record";
import { enlarge, isLarge, kind, record, tree } from "../collection";
import { PUT_NOTHING, put, putIn } from "../named";
import { isValidHeader } from "./header";

/** In the value of a patch: the u64 size of all layers, which determines the length of the last block. */
export const PATCH_TOTAL_AT: u32 = 0;
/** A u64 for each bit of the item follows, counted from the start of the first layer. */
export const PATCH_POSITIONS_AT: u32 = 8;

const EXTRA_SUM_BYTES: u32 = 8;
/** An odd number that makes the checksum of a word depend on its offset. */
const OFFSET_FACTOR: u64 = 0xd1b54a32d192ed03;
/** Storing an element can open pages for the element, two leaves and a node. */
const STORE_PAGES: u32 = 4;

const checksum: u32 = <u32>memory.data(EXTRA_SUM_BYTES, 8);
const draft: u32 = <u32>memory.data(12, 4);

/** Counts the calls of storeElement(), each of which can move the other elements. */
export let storedElements: u32 = 0;

export function filterElementsInit(): void {
  bufferInit(draft);
}

export function isFilterOpen(): bool {
  return record != 0 && kindOf(record) == FILTER.kind;
}

/** Returns zeroed space in which to build a value, or 0 if there is no memory. */
export function beginDraft(bytes: u32): u32 {
  bufferTruncate(draft, 0);
  const at = bufferTake(draft, bytes);
  if (at != 0) memory.fill(at, 0, bytes);
  return at;
}

/** Returns true for a valid header, block or patch. */
export function isFilterElement(nameLength: u32, value: u32, bytes: u32): bool {
  if (nameLength == FILTER_NAME_BYTES.header) return isValidHeader(value, bytes);
  if (bytes == 0 || bytes % 8 != 0) return false;
  if (nameLength == FILTER_NAME_BYTES.block) return bytes <= FILTER.blockBytes;
  const totalBytes = load<u64>(value, PATCH_TOTAL_AT);
  if (nameLength != FILTER_NAME_BYTES.patch || totalBytes > FILTER.maxTotalBytes) return false;
  for (let at = value + PATCH_POSITIONS_AT; at < value + bytes; at += 8) {
    if (load<u64>(at) >> 3 >= totalBytes) return false;
  }
  return bytes <= PATCH_POSITIONS_AT + FILTER.maxHashes * 8;
}

/**
 * Stores a header or a block. Returns false, with nothing changed, if there is no memory. Without
 * `isNoted`, the caller reports the change to the disk of a standalone node.
 */
export function storeElement(
  name: u32,
  length: u32,
  value: u32,
  bytes: u32,
  isNoted: bool = true,
): bool {
  // A replacement removes the old element first, so the insertion must not fail.
  if (
    pagesLeft() < STORE_PAGES ||
    (!isLarge && !arenaHasRoom(recordSize(record) + FILTER.blockBytes))
  )
    return false;
  storedElements++;
  const wasLifted = liftCeiling(1);
  // A small collection is persisted whole at every change, so it must not have long elements.
  let isStored = isLarge || bytesInLeaf(length, bytes, true) > bytes || enlarge();
  if (isStored) {
    if (RING) setChecksum(value, bytes);
    const outcome =
      isLarge && !isNoted
        ? putIn(tree, kind, name, length, value, bytes)
        : put(name, length, value, bytes);
    isStored = outcome != PUT_NOTHING;
  }
  liftCeiling(wasLifted);
  return isStored;
}

/** Like storeElement(), with a given stamp. The caller records the change for replicas and the disk. */
export function storeUnrecorded(
  name: u32,
  length: u32,
  value: u32,
  bytes: u32,
  stamp: u64,
  node: u32,
): bool {
  if (!RING) return storeElement(name, length, value, bytes, false);
  const wasMerging = isMerging;
  setMerging(true);
  mergeAs(stamp, node);
  const isStored = storeElement(name, length, value, bytes, false);
  setMerging(wasMerging);
  return isStored;
}

/** Overwrites an aligned word in a value. In a ring, its element must be open. */
export function setWord(at: u32, word: u64): void {
  if (RING) {
    const sum = extraAt();
    store<u64>(
      sum,
      load<u64>(sum) - checksumOf(load<u64>(at), at - valueAt) + checksumOf(word, at - valueAt),
    );
  }
  store<u64>(at, word);
}

function setChecksum(value: u32, bytes: u32): void {
  let sum: u64 = 0;
  for (let offset: u32 = 0; offset < bytes; offset += 8)
    sum += checksumOf(load<u64>(value + offset), offset);
  store<u64>(checksum, sum);
  setNewExtra(checksum, EXTRA_SUM_BYTES);
}

/** Zeros count as nothing, so that the checksum of a block does not depend on its length. */
function checksumOf(word: u64, offset: u32): u64 {
  return word == 0 ? 0 : mix(word + u64(offset) * OFFSET_FACTOR);
}
