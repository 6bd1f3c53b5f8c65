// Creates a Bloom filter, and tests and adds items. The host also calls these functions, on the key
// that collectionOpen() has opened.

import {
  FILTER,
  FILTER_FLAG,
  FILTER_HEADER_AT,
  FILTER_LAYER_AT,
  FILTER_NAME_BYTES,
  FILTER_SHARE_AT,
} from "../../../generated/filters";
import { nodeIndex } from "../../clock";
import { bytesInLeaf, openAt, valueAt, valueLength } from "../../collections/element";
import { beginWrite, trackAdded } from "../../disk/tracking";
import { RING } from "../../features";
import { murmur32, murmur64 } from "../../records/murmur";
import { create, elementChanges, fit, mayOverwrite, record, settle, size } from "../collection";
import { find } from "../named";
import { noteElement } from "../notes";
import { applyPatch, hasBit, openBits, writeBits } from "./bits";
import {
  beginDraft,
  PATCH_POSITIONS_AT,
  PATCH_TOTAL_AT,
  setWord,
  storedElements,
  storeElement,
} from "./elements";
import {
  filterFlags,
  filterId,
  firstShare,
  lastLayer,
  layerAt,
  layerBytes,
  layerCount,
  layerHashes,
  totalBytesOf,
  usedBits,
  writeFilterId,
  writeLayer,
} from "./header";
import { newPatch, recordPatch } from "./patches";

/** The results of filterAdd(). */
const ITEM_PRESENT: u32 = 0;
export const ITEM_ADDED: u32 = 1;
/** The filter is full, and does not scale. */
export const ITEM_REFUSED: u32 = 2;
/** The filter is full, and another layer would exceed a limit. */
export const ITEM_NO_LAYER: u32 = 3;
export const ITEM_NO_MEMORY: u32 = 4;

const SEED_64: u64 = 0xc6a4a7935bd1e995;
const SEED_32: u32 = 0x9747b28c;
/** In a smaller layer, the estimate of remainder() would need many corrections. */
const MIN_ESTIMATED_BITS: u64 = 1024;
const NEW_HEADER_BYTES: u32 = FILTER_HEADER_AT.layers + FILTER_LAYER_AT.end;
/** More than a block needs in addition to its bits. */
const BLOCK_OVERHEAD_BYTES: u32 = 96;

const plannedHeader: u32 = <u32>memory.data(NEW_HEADER_BYTES, 8);

/** The header of the open filter, and the size of its layers. */
let header: u32 = 0;
let headerBytes: u32 = 0;
let totalBytes: u32 = 0;
/** True if the current command has changed the filter. */
let isChanged: bool = false;
/** The two hashes of the current item. Its n-th bit is at `firstHash` + n × `hashStep`. */
let firstHash: u64 = 0;
let hashStep: u64 = 0;

/** Opens the filter in the open collection. Returns false if its header has not arrived yet. */
export function filterOpen(): bool {
  if (find(plannedHeader, FILTER_NAME_BYTES.header) == 0) return false;
  header = valueAt;
  headerBytes = valueLength;
  totalBytes = u32(totalBytesOf(header));
  openBits(filterId(header));
  return true;
}

/** Prepares filterCreate(). Returns the size of the filter's bits, or 0 if they exceed the limit. */
export function filterPlan(errorRate: f64, capacity: f64, expansion: u32, isScaling: bool): u32 {
  const flags: u32 =
    FILTER_FLAG.exactSize | FILTER_FLAG.wideHash | (isScaling ? 0 : FILTER_FLAG.nonScaling);
  const layer = layerAt(plannedHeader, 0);
  // The rates of all layers add up to the requested one.
  if (
    !writeLayer(layer, flags, capacity, isScaling ? errorRate / 2 : errorRate, FILTER.maxTotalBytes)
  )
    return 0;
  store<u32>(plannedHeader, 1, FILTER_HEADER_AT.layerCount);
  store<u32>(plannedHeader, flags, FILTER_HEADER_AT.flags);
  store<u32>(plannedHeader, expansion, FILTER_HEADER_AT.expansion);
  writeFilterId(plannedHeader);
  return layerBytes(layer);
}

/** Creates and opens the planned filter at a missing key. Returns false if there is no memory. */
export function filterCreate(): bool {
  if (!create(FILTER.kind, 1, bytesInLeaf(FILTER_NAME_BYTES.header, NEW_HEADER_BYTES, true)))
    return false;
  return storeHeader(plannedHeader, NEW_HEADER_BYTES);
}

/** Ends a command that may have changed the open filter. */
export function filterSettle(): void {
  if (!isChanged) return;
  isChanged = false;
  if (size() != 0) {
    noteElement(header, FILTER_NAME_BYTES.header, header, headerBytes);
    fit();
  }
  settle();
}

/** Returns about the most memory that adding a number of items takes, unless the filter grows. */
export function filterBytesFor(items: u32): u32 {
  const blocks = (totalBytes + FILTER.blockBytes - 1) / FILTER.blockBytes;
  const missing = blocks - min(blocks, size() - 1);
  const added = u32(min<u64>(u64(items) * layerHashes(lastLayer(header)), missing));
  return added * (min<u32>(totalBytes, FILTER.blockBytes) + BLOCK_OVERHEAD_BYTES);
}

/** Returns true if the open filter may contain an item. */
export function filterHas(item: u32, length: u32): bool {
  const isWide = (filterFlags(header) & FILTER_FLAG.wideHash) != 0;
  firstHash = isWide ? murmur64(item, length, SEED_64) : u64(murmur32(item, length, SEED_32));
  hashStep = isWide
    ? murmur64(item, length, firstHash)
    : u64(murmur32(item, length, u32(firstHash)));
  // The last layer has the most items.
  let offset = totalBytes;
  for (let index = layerCount(header); index != 0; index--) {
    const layer = layerAt(header, index - 1);
    offset -= layerBytes(layer);
    if (isInLayer(layer, u64(offset) << 3)) return true;
  }
  return false;
}

/** Adds an item to the open filter. Returns an ITEM_ result. filterSettle() must follow. */
export function filterAdd(item: u32, length: u32): u32 {
  if (filterHas(item, length)) return ITEM_PRESENT;
  if (itemsInLastLayer() >= load<u64>(lastLayer(header), FILTER_LAYER_AT.capacity)) {
    const outcome = addLayer();
    if (outcome != ITEM_ADDED) return outcome;
  }
  return countItem() && setItemBits() ? ITEM_ADDED : ITEM_NO_MEMORY;
}

/** Writes bytes of the open filter's bits, as BF.LOADCHUNK does. filterSettle() must follow. */
export function filterWrite(offset: u32, length: u32, from: u32): bool {
  // Every write stamps the header, so that a concurrent deletion never leaves blocks without it.
  const copy = copyHeader(0, 0);
  if (copy == 0 || !storeHeader(copy, headerBytes)) return false;
  const isWritten = writeBits(offset, length, from, totalBytes);
  return filterOpen() && isWritten;
}

// @ts-expect-error: decorator
@inline
function isInLayer(layer: u32, firstBit: u64): bool {
  const bits = usedBits(layer);
  let hash = firstHash;
  let left = layerHashes(layer);
  if (bits >= MIN_ESTIMATED_BITS) {
    const factor = 2 / f64(i64(bits));
    // Half of a full layer's bits are set, so the processor would mispredict a branch on each single bit.
    for (; left >= 2; left -= 2) {
      const one = hasBit(firstBit + remainder(hash, bits, factor));
      const other = hasBit(firstBit + remainder(hash + hashStep, bits, factor));
      if ((u32(one) & u32(other)) == 0) return false;
      hash += 2 * hashStep;
    }
  }
  for (; left != 0; left--) {
    if (!hasBit(firstBit + (hash % bits))) return false;
    hash += hashStep;
  }
  return true;
}

/**
 * Returns `hash % divisor`, where `factor` is 2 / divisor. Many processors divide 64-bit integers
 * slowly, so the quotient is estimated in floating point, and the result is then corrected.
 */
// @ts-expect-error: decorator
@inline
function remainder(hash: u64, divisor: i64, factor: f64): u64 {
  // Only signed integers are converted with a single instruction.
  let rest = i64(hash) - i64(f64(i64(hash >> 1)) * factor) * divisor;
  rest += divisor & (rest >> 63);
  while (u64(rest) >= u64(divisor)) rest += rest < 0 ? divisor : -divisor;
  return u64(rest);
}

function setItemBits(): bool {
  const layer = lastLayer(header);
  const bits = usedBits(layer);
  const firstBit = u64(totalBytes - layerBytes(layer)) << 3;
  const length = PATCH_POSITIONS_AT + layerHashes(layer) * 8;
  store<u64>(newPatch, totalBytes, PATCH_TOTAL_AT);
  let hash = firstHash;
  for (let at = newPatch + PATCH_POSITIONS_AT; at < newPatch + length; at += 8) {
    store<u64>(at, firstBit + (hash % bits));
    hash += hashStep;
  }
  const id = filterId(header);
  const stamp: u64 = RING ? beginWrite(record) : 0;
  const stores = storedElements;
  const isApplied = applyPatch(id, newPatch, length, stamp, nodeIndex);
  recordPatch(id, newPatch, length, stamp, nodeIndex);
  if (storedElements != stores) filterOpen();
  return isApplied;
}

function itemsInLastLayer(): u64 {
  let items: u64 = 0;
  const first = firstShare(header);
  for (
    let share = header + headerBytes - FILTER_SHARE_AT.end;
    share >= first;
    share -= FILTER_SHARE_AT.end
  ) {
    if (load<u32>(share, FILTER_SHARE_AT.layer) != layerCount(header) - 1) break;
    items += load<u64>(share, FILTER_SHARE_AT.items);
  }
  return items;
}

/** Returns an ITEM_ result. */
function addLayer(): u32 {
  const flags = filterFlags(header);
  if (flags & FILTER_FLAG.nonScaling) return ITEM_REFUSED;
  const count = layerCount(header);
  const copy = copyHeader(firstShare(header) - header, FILTER_LAYER_AT.end);
  if (copy == 0) return ITEM_NO_MEMORY;
  const last = lastLayer(header);
  const capacity =
    f64(load<u64>(last, FILTER_LAYER_AT.capacity)) * load<u32>(header, FILTER_HEADER_AT.expansion);
  const errorRate = load<f64>(last, FILTER_LAYER_AT.errorRate) / 2;
  const isPossible = writeLayer(
    layerAt(copy, count),
    flags,
    capacity,
    errorRate,
    FILTER.maxTotalBytes - totalBytes,
  );
  if (!isPossible || count == FILTER.maxLayers) return ITEM_NO_LAYER;
  store<u32>(copy, count + 1, FILTER_HEADER_AT.layerCount);
  return storeHeader(copy, headerBytes + FILTER_LAYER_AT.end) ? ITEM_ADDED : ITEM_NO_MEMORY;
}

/** Increments this node's share of the last layer. Returns false if there is no memory. */
function countItem(): bool {
  const owner = (u64(layerCount(header) - 1) << 32) | nodeIndex;
  let share = header + headerBytes;
  while (share > firstShare(header) && load<u64>(share - FILTER_SHARE_AT.end) >= owner)
    share -= FILTER_SHARE_AT.end;
  const offset = share - header;
  const exists = offset < headerBytes && load<u64>(share) == owner;
  if (!exists || !mayOverwrite(header, headerBytes)) {
    const gap: u32 = exists ? 0 : FILTER_SHARE_AT.end;
    const copy = copyHeader(offset, gap);
    if (copy == 0) return false;
    store<u64>(copy + offset, owner);
    if (!storeHeader(copy, headerBytes + gap)) return false;
  }
  isChanged = true;
  const items = header + offset + FILTER_SHARE_AT.items;
  if (RING) {
    openAt(header, FILTER_NAME_BYTES.header, headerBytes);
    elementChanges();
  }
  setWord(items, load<u64>(items) + 1);
  if (RING) trackAdded(record);
  return true;
}

/** Returns a copy of the header with `gap` zeros at an offset, or 0 if there is no memory. */
function copyHeader(offset: u32, gap: u32): u32 {
  const copy = beginDraft(headerBytes + gap);
  if (copy == 0) return 0;
  memory.copy(copy, header, offset);
  memory.copy(copy + offset + gap, header + offset, headerBytes - offset);
  return copy;
}

function storeHeader(from: u32, bytes: u32): bool {
  isChanged = true;
  const isStored = storeElement(from, FILTER_NAME_BYTES.header, from, bytes, false);
  return filterOpen() && isStored;
}
