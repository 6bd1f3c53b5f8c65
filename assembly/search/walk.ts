// Searches the graph for the nodes nearest to the query (algorithms 2 and 5 of the HNSW paper).

import { batchId, estimateAt, estimateBatch, setBatchId } from "./distance";
import { entry, levelOf, linkAt, linkCount, State, stateOf } from "./graph";
import { candidateOf, idOf, itemAt, pop, push, replaceLargest, sortHeap } from "./heap";
import { allowed, beam, capacity, found, frontier, listAddress, visited, width } from "./layout";

export const enum Purpose {
  Query,
  /** Only the nodes in `allowed` are returned. */
  FilteredQuery,
  /** Nodes are compared by separation. */
  Linking,
}

/** A walk cannot be interrupted, so it stops after this much work, a few milliseconds. */
const MAX_WALK_BYTES: u32 = 32 << 20;
/** The fixed cost of visiting a node, as the number of code bytes that take equally long. */
const VISIT_OVERHEAD_BYTES: u32 = 256;

let purpose: Purpose = Purpose.Query;
let visitsLeft: i32 = 0;
/** The value in `visited` of the nodes that have been seen. */
let visitMark: u32 = 0;

/**
 * Writes the IDs of up to `ef` nodes to `found`, nearest first, and returns their number. Returns 0
 * if the search needs too many visits. The graph must not be empty.
 */
export function searchGraph(ef: u32, isFiltered: bool, maxVisits: u32): u32 {
  beginWalk(isFiltered ? Purpose.FilteredQuery : Purpose.Query, maxVisits);
  const count = searchLevel(descendTo(0), 0, ef);
  if (visitsLeft < 0) return 0;
  for (let i: u32 = 0; i < count; i++) store<u32>(found + 4 * i, idOf(itemAt(beam, i)));
  return count;
}

export function beginWalk(walkPurpose: Purpose, maxVisits: u32): void {
  purpose = walkPurpose;
  visitsLeft = min(maxVisits, MAX_WALK_BYTES / (<u32>width + VISIT_OVERHEAD_BYTES));
}

/** Moves greedily through the levels above `level`, and returns the nearest node that it finds. */
export function descendTo(level: u32): u32 {
  let start = entry;
  for (let above = levelOf(entry); above > level; above--) {
    if (searchLevel(start, above, 1) > 0) start = idOf(itemAt(beam, 0));
  }
  return start;
}

/** Writes up to `ef` candidates to `beam`, nearest first, and returns their number. */
export function searchLevel(start: u32, level: u32, ef: u32): u32 {
  clearVisits();
  visit(start);
  setBatchId(0, start);
  let batchSize: u32 = 1;
  let beamSize: u32 = 0;
  let frontierSize: u32 = 0;
  let worst = i64.MAX_VALUE;

  while ((visitsLeft -= batchSize) >= 0) {
    estimateBatch(batchSize, purpose == Purpose.Linking);
    for (let i: u32 = 0; i < batchSize; i++) {
      const candidate = candidateOf(estimateAt(i), batchId(i));
      if (candidate > worst) continue;
      // The frontier holds complements, so that its largest item is the nearest candidate.
      push(frontier, frontierSize++, ~candidate);
      if (!isWanted(idOf(candidate), level)) continue;
      if (beamSize < ef) push(beam, beamSize++, candidate);
      else replaceLargest(beam, beamSize, candidate);
      if (beamSize == ef) worst = itemAt(beam, 0);
    }
    if (frontierSize == 0) break;
    const nearest = ~pop(frontier, frontierSize--);
    if (nearest > worst) break;
    batchSize = visitLinks(listAddress(idOf(nearest), level));
  }
  sortHeap(beam, beamSize);
  return beamSize;
}

/** Writes the unseen nodes of a link list to `batch`, and returns their number. */
function visitLinks(list: usize): u32 {
  let size: u32 = 0;
  for (let i: u32 = 0, count = linkCount(list); i < count; i++) {
    const id = linkAt(list, i);
    setBatchId(size, id);
    size += u32(visit(id));
  }
  return size;
}

@inline
function isWanted(id: u32, level: u32): bool {
  if (stateOf(id) != State.Linked) return false;
  if (purpose != Purpose.FilteredQuery || level > 0) return true;
  return ((<u32>load<u8>(allowed + id / 8) >> id % 8) & 1) != 0;
}

/** Marks a node as seen. Returns false if it has been seen since the last `clearVisits`. */
@inline
export function visit(id: u32): bool {
  const isNew = load<u8>(visited + id) != visitMark;
  store<u8>(visited + id, visitMark);
  return isNew;
}

export function clearVisits(): void {
  if (++visitMark <= <u32>u8.MAX_VALUE) return;
  memory.fill(visited, 0, capacity);
  visitMark = 1;
}
