// Merges the elements of Bloom filters. Blocks and patches merge by union, and headers by the maximum
// of their layers and shares. Between headers with different parameters, the last write wins.

import {
  FILTER_HEADER_AT,
  FILTER_LAYER_AT,
  FILTER_NAME_BYTES,
  FILTER_SHARE_AT,
} from "../../generated/filters";
import { elementNode, elementStamp, valueAt, valueLength } from "../collections/element";
import { changesOn } from "../disk/changes";
import { RING } from "../features";
import { sameBytes } from "../memory/bytes";
import { ENTRY_NAME, journalElement, journalKey } from "../records/journal";
import { MERGE_CHANGED, MERGE_EQUAL, MERGE_NO_MEMORY, MERGE_STALE } from "../records/merge-results";
import { stateFloor, stateLiveVersion, stateOf } from "../records/state";
import { isNewer } from "../ring/links/frames";
import { record } from "../types/collection";
import { applyPatch, hasPatch, uniteBits } from "../types/filters/bits";
import { beginDraft, isFilterOpen, storeUnrecorded } from "../types/filters/elements";
import { filterId, firstShare, layerAt, layerCount } from "../types/filters/header";
import {
  JOURNALED_ID_AT,
  JOURNALED_NODE_AT,
  JOURNALED_PATCH_AT,
  recordPatch,
} from "../types/filters/patches";
import { find } from "../types/named";
import { isOverfilled, noteOverfilled } from "./overfilled-filters";
import {
  itemName,
  itemNameLength,
  itemNode,
  itemStamp,
  itemValue,
  itemValueLength,
  setItem,
  setItemValue,
} from "./state-format";

/** Merges the current item into the open filter. Returns a MERGE_ result. */
export function mergeFilterItem(): i32 {
  if (itemNameLength == FILTER_NAME_BYTES.patch) return mergePatch();
  if (find(itemName, itemNameLength) == 0) return storeMerged(itemValue, itemValueLength, true);
  const isLater = isNewer(itemStamp, itemNode, elementStamp(), elementNode());
  const isHeader = itemNameLength == FILTER_NAME_BYTES.header;
  if (isHeader && !haveSameParameters(valueAt, itemValue)) {
    return isLater ? storeMerged(itemValue, itemValueLength, true) : MERGE_STALE;
  }
  const merged = beginDraft(valueLength + itemValueLength);
  if (merged == 0) return MERGE_NO_MEMORY;
  const bytes = isHeader ? uniteHeaders(merged) : uniteBlocks(merged);
  if (!isLater && bytes == valueLength && sameBytes(merged, valueAt, bytes)) return MERGE_EQUAL;
  if (RING && isHeader && isOverfilled(merged, bytes) && !isOverfilled(valueAt, valueLength))
    noteOverfilled(record);
  return storeMerged(merged, bytes, isLater);
}

/**
 * Loads a patch from the journal, so that it can be encoded. Returns false if a later command has
 * deleted or replaced the filter that the patch belongs to.
 */
export function takeJournaledPatch(entry: u32, length: u32): bool {
  const stamp = load<u64>(entry);
  setItem(
    stamp,
    load<u32>(entry, JOURNALED_NODE_AT),
    true,
    entry + JOURNALED_ID_AT,
    FILTER_NAME_BYTES.patch,
    0,
  );
  setItemValue(entry + JOURNALED_PATCH_AT, length - JOURNALED_PATCH_AT, 0, 0);
  if (!isFilterOpen()) return false;
  // An add and a deletion in one transaction have the same stamp. In that case, check the bits instead.
  return (
    stamp > stateFloor(stateOf(record)) || hasPatch(load<u32>(itemName), itemValue, itemValueLength)
  );
}

function mergePatch(): i32 {
  const id = load<u32>(itemName);
  const before = stateLiveVersion(stateOf(record));
  const isApplied = applyPatch(id, itemValue, itemValueLength, itemStamp, itemNode);
  const isChanged = stateLiveVersion(stateOf(record)) != before;
  if (isChanged) recordPatch(id, itemValue, itemValueLength, itemStamp, itemNode);
  if (!isApplied) return MERGE_NO_MEMORY;
  return isChanged ? MERGE_CHANGED : MERGE_EQUAL;
}

/** Stores a value under the current item's name, with its stamp or with that of the open element. */
function storeMerged(value: u32, bytes: u32, hasItemStamp: bool): i32 {
  const stamp = hasItemStamp ? itemStamp : elementStamp();
  const node = hasItemStamp ? itemNode : elementNode();
  if (!storeUnrecorded(itemName, itemNameLength, value, bytes, stamp, node)) return MERGE_NO_MEMORY;
  if (changesOn && journalKey(record, 0)) journalElement(ENTRY_NAME, itemName, itemNameLength);
  return MERGE_CHANGED;
}

function haveSameParameters(one: u32, other: u32): bool {
  // The expansion follows the flags.
  const flags = FILTER_HEADER_AT.flags;
  if (filterId(one) != filterId(other) || load<u64>(one + flags) != load<u64>(other + flags))
    return false;
  for (let index: u32 = 0; index < min(layerCount(one), layerCount(other)); index++) {
    if (!sameBytes(layerAt(one, index), layerAt(other, index), FILTER_LAYER_AT.geometryEnd))
      return false;
  }
  return true;
}

/** Writes the union of the open element and the current item, and returns its length. */
function uniteBlocks(to: u32): u32 {
  memory.copy(to, valueAt, valueLength);
  uniteBits(to, itemValue, itemValueLength);
  return max(valueLength, itemValueLength);
}

/** Like uniteBlocks(), for two headers with the same parameters. */
function uniteHeaders(to: u32): u32 {
  let ours = firstShare(valueAt);
  let theirs = firstShare(itemValue);
  raiseWords(to, valueAt, ours - valueAt);
  raiseWords(to, itemValue, theirs - itemValue);
  const ourEnd = valueAt + valueLength;
  const theirEnd = itemValue + itemValueLength;
  let share = firstShare(to);
  for (; ours < ourEnd || theirs < theirEnd; share += FILTER_SHARE_AT.end) {
    const ourOwner = ours < ourEnd ? load<u64>(ours) : u64.MAX_VALUE;
    const theirOwner = theirs < theirEnd ? load<u64>(theirs) : u64.MAX_VALUE;
    if (ourOwner <= theirOwner) ours = raiseWords(share, ours, FILTER_SHARE_AT.end);
    if (theirOwner <= ourOwner) theirs = raiseWords(share, theirs, FILTER_SHARE_AT.end);
  }
  return share - to;
}

/** Raises each u64 of `to` to that of `from`. Returns the address after the words of `from`. */
function raiseWords(to: u32, from: u32, bytes: u32): u32 {
  for (let at: u32 = 0; at < bytes; at += 8)
    store<u64>(to + at, max(load<u64>(to + at), load<u64>(from + at)));
  return from + bytes;
}
