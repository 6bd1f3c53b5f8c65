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
import { capacity, found, listAddress } from "./layout";
import { addLink } from "./link";
import { clearVisits, visit } from "./walk";

/** The most removed nodes that the search for one replacement passes through. */
const MAX_CROSSED_NODES: u32 = 4096;

/** Replaces the links of a node that lead to removed nodes. Returns true if there were any. */
export function repair(id: u32): bool {
  if (stateOf(id) == State.Absent) return false;
  let changed = false;
  for (let level: u32 = 0; level <= levelOf(id); level++) {
    const list = listAddress(id, level);
    for (let i = <i32>linkCount(list) - 1; i >= 0; i--) {
      if (stateOf(linkAt(list, i)) == State.Linked) continue;
      replaceLink(id, level, i);
      changed = true;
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

function replaceLink(id: u32, level: u32, index: u32): void {
  const list = listAddress(id, level);
  const replacement = findReplacement(id, level, linkAt(list, index));
  if (replacement == NO_NODE) {
    const last = linkCount(list) - 1;
    setLink(list, index, linkAt(list, last));
    setLinkCount(list, last);
  } else {
    setLink(list, index, replacement);
    // The removed node may have been the only way to reach this node.
    if (stateOf(id) == State.Linked) addLink(replacement, id, level);
  }
}

/**
 * Returns the nearest neighbor of the removed node to which `id` has no link yet. If there is none,
 * searches breadth first through further removed nodes, so that links bridge a removed region.
 */
function findReplacement(id: u32, level: u32, removed: u32): u32 {
  const own = listAddress(id, level);
  const queue = found;
  let queued: u32 = 1;
  store<u32>(queue, removed);
  clearVisits();
  visit(id);
  visit(removed);

  let nearest = NO_NODE;
  let smallest = f32.POSITIVE_INFINITY;
  for (let next: u32 = 0; nearest == NO_NODE && next < min(queued, MAX_CROSSED_NODES); next++) {
    const offered = listAddress(load<u32>(queue + 4 * next), level);
    for (let i: u32 = 0; i < linkCount(offered); i++) {
      const other = linkAt(offered, i);
      if (!visit(other)) continue;
      if (stateOf(other) == State.Removed) {
        store<u32>(queue + 4 * queued++, other);
      } else if (!hasLink(own, other)) {
        const distance = separation(id, other);
        if (distance <= smallest) nearest = other;
        smallest = min(smallest, distance);
      }
    }
  }
  return nearest;
}
