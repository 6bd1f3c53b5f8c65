// Long removals in a ring, which need a tombstone for each of very many elements. The command only
// selects the elements, and the host removes them in slices (src/store/slices/long-removal.ts).

import { isItem, openElement } from "../collections/element";
import { hasValues, LIST, SET } from "../collections/kinds";
import { mergeName, mergeNameLength } from "../disk/tracking";
import { RING } from "../features";
import { encodedLength, encodedTake } from "../merge/frame-writer";
import { itemBytes, setItem, writeItem } from "../merge/state-format";
import { replicatedRandom } from "../random";
import { kind, size } from "./collection";
import { elementOf } from "./lists";

/** Up to this many elements are removed in a single step. */
export const MAX_SHORT_REMOVAL: u32 = 20_000;

/** The modes of a long removal that the host has called. It runs in one step, not at all, or in slices. */
const AT_ONCE: u32 = 0;
const DECLINE: u32 = 1;
const DEFER: u32 = 2;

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
  store<u32>(selection, rank, 4);
  return true;
}

/** Like isLongRemoval(), for the pops of the host. */
export function isSlicedPop(count: u32): bool {
  return count > MAX_SHORT_REMOVAL && mode != AT_ONCE;
}

/** Like defersRemoval(), for a sliced pop. A set loses random members. Returns false if the pop is declined. */
export function defersPop(rank: u32, count: u32, keyPosition: u32, what: u32): bool {
  store<u32>(selection, keyPosition, 8);
  store<u32>(selection, what, 12);
  return !declinesRemoval(count) && defersRemoval(kind == SET ? <u32>(replicatedRandom() % size()) : rank, count);
}

/** The most elements that one step examines, and the size at which its tombstones end. */
const STEP_ELEMENTS: u32 = 4000;
const STEP_BYTES: u32 = 56 * 1024;

let tombstones: u32 = 0;

/**
 * Encodes the next tombstones for a selection of the open collection at encodedStart(), as the elements
 * of a state frame. Takes and returns the number of ranks that are done. Unless `match` is 0, only list
 * elements with that value are included.
 */
export function encodeRemoval(first: u32, count: u32, done: u32, stamp: u64, node: u32, match: u32, matchLength: u32): u32 {
  const all = size();
  // A list finds the elements at its ends fastest, so its tail is removed backwards.
  const tail = kind == LIST && first != 0 && first + count >= all ? all - first : 0;
  tombstones = 0;
  for (const end = min(count, done + STEP_ELEMENTS); done < end && encodedLength() < STEP_BYTES; done++) {
    const element = elementOf(done < tail ? all - 1 - done : (first + done) % all);
    if (match != 0 && !isItem(element, match, matchLength)) continue;
    openElement(element, hasValues(kind));
    setItem(stamp, node, false, mergeName(kind), mergeNameLength(kind), 0);
    const at = encodedTake(itemBytes());
    if (at == 0) break;
    writeItem(at);
    tombstones++;
  }
  return done;
}

/** Returns the number of tombstones that encodeRemoval() has encoded. */
export function encodedTombstones(): u32 {
  return tombstones;
}
