// Inserts nodes into the graph (algorithms 1 and 4 of the HNSW paper).

import { setQuery, squaredLength } from "./codes";
import { separation } from "./distance";
import {
  entry,
  hasLink,
  isAboveEntry,
  levelOf,
  linkAt,
  linkCount,
  maxLinks,
  NO_NODE,
  setEntry,
  setLink,
  setLinkCount,
  setState,
  State,
  stateOf,
} from "./graph";
import { candidateOf, distanceOf, idOf, itemAt, push, setItem, sortHeap } from "./heap";
import { beam, codeOf, degree, listAddress, originalOf } from "./layout";
import { beginWalk, descendTo, Purpose, searchLevel } from "./walk";

/**
 * Inserts a stored vector, and replaces the current query. Returns false for a vector that would
 * damage the graph, and that queries must therefore scan:
 *
 * - A zero vector is equally near to all unit vectors, and would displace their other links.
 * - Many copies of one vector would link only to each other, and trap searches.
 */
export function link(id: u32, ef: u32): bool {
  if (squaredLength(codeOf(id)) == 0) return false;
  for (let level: u32 = 0; level <= levelOf(id); level++) setLinkCount(listAddress(id, level), 0);
  if (entry != NO_NODE) {
    chooseLinks(id, ef);
    if (!hasUsefulLinks(id)) return false;
  }
  setState(id, State.Linked);
  linkBack(id);
  if (isAboveEntry(id)) setEntry(id);
  return true;
}

/** Searches for the neighbors of a node on each of its levels, and links it to them. */
function chooseLinks(id: u32, ef: u32): void {
  setQuery(originalOf(id));
  beginWalk(Purpose.Linking, u32.MAX_VALUE);
  const top = min(levelOf(id), levelOf(entry));
  let start = descendTo(top);
  for (let level = <i32>top; level >= 0; level--) {
    beginWalk(Purpose.Linking, u32.MAX_VALUE);
    const list = listAddress(id, level);
    selectLinks(list, searchLevel(start, level, ef), degree);
    if (linkCount(list) > 0) start = linkAt(list, 0);
  }
}

/** Adds the reverse of each link of a node. */
function linkBack(id: u32): void {
  for (let level: u32 = 0; level <= levelOf(id); level++) {
    const list = listAddress(id, level);
    for (let i: u32 = 0; i < linkCount(list); i++) addLink(linkAt(list, i), id, level);
  }
}

/** Adds one link. If the list is full, selects again among its links and the new one. */
export function addLink(source: u32, target: u32, level: u32): void {
  const list = listAddress(source, level);
  if (hasLink(list, target)) return;
  const count = linkCount(list);
  if (count < maxLinks(level)) {
    setLink(list, count, target);
    setLinkCount(list, count + 1);
    return;
  }
  let size: u32 = 0;
  for (let i: u32 = 0; i <= count; i++) {
    const id = i < count ? linkAt(list, i) : target;
    if (stateOf(id) == State.Linked) push(beam, size++, candidateOf(separation(source, id), id));
  }
  sortHeap(beam, size);
  selectLinks(list, size, count);
}

/** Returns false if a new node has no links, or if duplicates take a quarter of its M links. */
function hasUsefulLinks(id: u32): bool {
  const list = listAddress(id, 0);
  const maxDuplicates = degree / 4;
  if (linkCount(list) <= maxDuplicates) return linkCount(list) > 0;
  return separation(id, linkAt(list, maxDuplicates)) > 0;
}

/** Fills a list with up to `limit` of the sorted candidates in `beam`, in different directions. */
function selectLinks(list: usize, candidates: u32, limit: u32): void {
  let count: u32 = 0;
  for (let i: u32 = 0; i < candidates && count < limit; i++) {
    const candidate = itemAt(beam, i);
    if (isCovered(candidate, count)) continue;
    setItem(beam, count, candidate);
    setLink(list, count++, idOf(candidate));
  }
  setLinkCount(list, count);
}

/** Returns true if one of the first `selected` items of `beam` leads closer to the candidate. */
function isCovered(candidate: i64, selected: u32): bool {
  for (let i: u32 = 0; i < selected; i++) {
    const neighbor = itemAt(beam, i);
    // A duplicate of the node could seem closer only through rounding.
    if (distanceOf(neighbor) == 0) continue;
    if (separation(idOf(candidate), idOf(neighbor)) < distanceOf(candidate)) return true;
  }
  return false;
}
