// Encodes the tombstones for the elements that a long removal has selected (types/long-removal.ts).

import { isItem, openElement } from "../collections/element";
import { hasValues, LIST } from "../collections/kinds";
import { mergeName, mergeNameLength } from "../disk/tracking";
import { kind, size } from "../types/collection";
import { elementOf } from "../types/lists";
import { encodedLength, encodedTake } from "./frame-writer";
import { itemBytes, setItem, writeItem } from "./state-format";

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
