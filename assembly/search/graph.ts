// The nodes and links of an HNSW graph (Malkov and Yashunin, "Efficient and robust approximate
// nearest neighbor search using Hierarchical Navigable Small World graphs").
//
//   link list:  | count: u32 | IDs: u32 ... |
//
// Every node has a list of up to 2M links on level 0, the base level. Of each 16 consecutive IDs,
// exactly one reaches higher levels. That node owns the *tower* of those IDs, which has a list of
// up to M links for each higher level.

import { capacity, degree, stateAddress, TOWER_IDS, TOWER_LEVELS } from "./layout";

export const enum State {
  Absent,
  Linked,
  /** Searches pass through the node, but do not return it, and it gets no new links. */
  Removed,
}

export const NO_NODE: u32 = u32.MAX_VALUE;

/** The node at which searches start. No node has a higher level. */
export let entry: u32 = NO_NODE;

export function setEntry(id: u32): void {
  entry = id;
}

/** Returns true if the node would be a better entry than the current one. */
export function isAboveEntry(id: u32): bool {
  return entry == NO_NODE || levelOf(id) > levelOf(entry);
}

export function clearGraph(): void {
  entry = NO_NODE;
  for (let id: u32 = 0; id < capacity; id++) setState(id, State.Absent);
}

export function markRemoved(id: u32): void {
  setState(id, State.Removed);
}

/** Returns the highest level of a node. Each level has a sixteenth of the nodes of the one below. */
export function levelOf(id: u32): u32 {
  const random = scramble(id / TOWER_IDS + 1);
  if (random % TOWER_IDS != id % TOWER_IDS) return 0;
  return min(1 + clz(random) / 4, TOWER_LEVELS);
}

@inline
export function stateOf(id: u32): State {
  return load<u8>(stateAddress(id));
}

@inline
export function setState(id: u32, state: State): void {
  store<u8>(stateAddress(id), state);
}

@inline
export function maxLinks(level: u32): u32 {
  return level == 0 ? 2 * degree : degree;
}

@inline
export function linkCount(list: usize): u32 {
  return load<u32>(list);
}

@inline
export function setLinkCount(list: usize, count: u32): void {
  store<u32>(list, count);
}

@inline
export function linkAt(list: usize, index: u32): u32 {
  return load<u32>(list + 4 * index, 4);
}

@inline
export function setLink(list: usize, index: u32, id: u32): void {
  store<u32>(list + 4 * index, id, 4);
}

export function hasLink(list: usize, id: u32): bool {
  for (let i: u32 = 0, count = linkCount(list); i < count; i++) {
    if (linkAt(list, i) == id) return true;
  }
  return false;
}

/** The finalizer of MurmurHash3. */
function scramble(bits: u32): u32 {
  bits = (bits ^ (bits >> 16)) * 0x85ebca6b;
  bits = (bits ^ (bits >> 13)) * 0xc2b2ae35;
  return bits ^ (bits >> 16);
}
