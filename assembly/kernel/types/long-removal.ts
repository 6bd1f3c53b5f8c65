// Long removals in a ring, which need a tombstone for each of very many elements. The command only
// selects the elements, and the host removes them in slices (src/store/slices/long-removal.ts).

import { REMOVAL_MODE, SELECTION } from "../../generated/collections";
import { mintStamp } from "../clock";
import { SET } from "../collections/kinds";
import { RING } from "../features";
import { replicatedRandom } from "../random";
import { kind, size } from "./collection";

/** Up to this many elements are removed in a single step. */
export const MAX_SHORT_REMOVAL: u32 = 20_000;

/** The modes of a long removal that the host has called. It runs in one step, not at all, or in slices. */
const AT_ONCE: u32 = REMOVAL_MODE.atOnce;
const DECLINE: u32 = REMOVAL_MODE.decline;
const DEFER: u32 = REMOVAL_MODE.defer;

let mode: u32 = AT_ONCE;

/** False on the fast paths, which leave all long removals to the host. */
export let isHostCall: bool = false;

export function setHostCall(enabled: bool): void {
  isHostCall = enabled;
}

/**
 * The last long removal: u32 number of ranks (0 if there was no long removal), u32 first rank, and two
 * u32 that the host sets for a pop. The ranks wrap around at the end of the collection.
 */
const selection: u32 = <u32>memory.data(16, 4);

/** Sets the mode, and returns the address of the selection. Only AT_ONCE keeps the last selection. */
export function setRemovalMode(next: u32): u32 {
  mode = next;
  if (next != AT_ONCE) memory.fill(selection, 0, 16);
  return selection;
}

/** Returns true if `count` elements must not be removed in this step. */
// @ts-ignore: decorator
@inline
export function isLongRemoval(count: u32): bool {
  return RING && count > MAX_SHORT_REMOVAL && (mode != AT_ONCE || !isHostCall);
}

/** Returns true if the command must stop before it changes anything, because it would remove `count` elements. */
export function declinesRemoval(count: u32): bool {
  if (!isLongRemoval(count) || mode == DEFER) return false;
  store<u32>(selection, count);
  return true;
}

/**
 * Selects ranks of the open collection and returns true, if the host will remove them. settle() must
 * follow. The host defers only a command that has just been declined.
 */
export function defersRemoval(rank: u32, count: u32): bool {
  if (!RING || mode != DEFER) return false;
  store<u32>(selection, count);
  store<u32>(selection, rank, SELECTION.first * 4);
  return true;
}

/** Like isLongRemoval(), for the pops of the host. */
export function isSlicedPop(count: u32): bool {
  return count > MAX_SHORT_REMOVAL && mode != AT_ONCE;
}

/** Like defersRemoval(), for a sliced pop. A set loses random members. Returns false if the pop is declined. */
export function defersPop(rank: u32, count: u32, keyPosition: u32, what: u32): bool {
  store<u32>(selection, keyPosition, SELECTION.keyPosition * 4);
  store<u32>(selection, what, SELECTION.what * 4);
  return !declinesRemoval(count) && defersRemoval(kind == SET ? <u32>(replicatedRandom() % size()) : rank, count);
}

/** Selects a copy of a large Bloom filter, and returns the mode. In the mode DEFER, it issues the copy's stamp. */
export function selectCopy(targetDatabase: u32): u32 {
  if (mode == AT_ONCE) return mode;
  store<u32>(selection, 1);
  store<u32>(selection, targetDatabase, SELECTION.what * 4);
  if (mode == DEFER) mintStamp();
  return mode;
}
