// Takes removed nodes out of the graph. Links are stored only at their source, so the host calls
// `repair` for every remaining node before it releases a set of removed nodes.

import { separation } from "./distance";
import {
  entry,
  hasLink,
  isAboveEntry,
  levelOf,
  linkAt,
  linkCount,
  NO_NODE,
  setEntry,
  setLink,
  setLinkCount,
  setState,
  State,
  stateOf,
} from "./graph";
import { capacity, listAddress } from "./layout";
import { addLink, chooseLinks, linkBack } from "./link";

/**
 * Replaces the links of a node that lead to removed nodes, and returns true if there were any. May
 * replace the current query.
 */
export function repair(id: u32, ef: u32): bool {
  if (stateOf(id) == State.Absent) return false;
  let changed = false;
  for (let level: u32 = 0; level <= levelOf(id); level++) {
    const list = listAddress(id, level);
    const lost = countLostLinks(list);
    if (lost == 0) continue;
    changed = true;
    if (lost * 2 > linkCount(list) && stateOf(id) == State.Linked) {
      // Too little is left of the neighborhood to find good replacements in it.
      chooseLinks(id, ef);
      linkBack(id);
    } else {
      replaceLostLinks(id, level);
    }
  }
  return changed;
}

/** Frees a removed node to which no links lead. `replaceEntry` must follow before any search. */
export function release(id: u32): void {
  setState(id, State.Absent);
}

/** Chooses another entry if the entry has been released. */
export function replaceEntry(): void {
  if (stateOf(entry) != State.Absent) return;
  setEntry(NO_NODE);
  for (let id: u32 = 0; id < capacity; id++) {
    if (isAboveEntry(id) && stateOf(id) != State.Absent) setEntry(id);
  }
}

function countLostLinks(list: usize): u32 {
  let lost: u32 = 0;
  for (let i: u32 = 0; i < linkCount(list); i++) lost += u32(stateOf(linkAt(list, i)) != State.Linked);
  return lost;
}

function replaceLostLinks(id: u32, level: u32): void {
  const list = listAddress(id, level);
  for (let i = <i32>linkCount(list) - 1; i >= 0; i--) {
    const target = linkAt(list, i);
    if (stateOf(target) == State.Linked) continue;
    const replacement = nearestNewNeighbor(id, list, listAddress(target, level));
    if (replacement == NO_NODE) {
      const last = linkCount(list) - 1;
      setLink(list, i, linkAt(list, last));
      setLinkCount(list, last);
    } else {
      setLink(list, i, replacement);
      // The removed node may have been the only way to reach this node.
      if (stateOf(id) == State.Linked) addLink(replacement, id, level);
    }
  }
}

/** Returns the nearest node in the list `offered` that is not yet in the node's own list. */
function nearestNewNeighbor(id: u32, own: usize, offered: usize): u32 {
  let nearest = NO_NODE;
  let smallest = f32.POSITIVE_INFINITY;
  for (let i: u32 = 0; i < linkCount(offered); i++) {
    const other = linkAt(offered, i);
    if (other == id || stateOf(other) != State.Linked || hasLink(own, other)) continue;
    const distance = separation(id, other);
    if (distance > smallest) continue;
    smallest = distance;
    nearest = other;
  }
  return nearest;
}
