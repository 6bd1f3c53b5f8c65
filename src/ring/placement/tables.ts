/**
 * Writes a placement as the routing tables of the kernel. assembly/kernel/ring/coordinate/route.ts
 * documents their layout.
 */

import { executorOrder, groupsOfSets } from "./executors.ts";
import type { Member } from "./member.ts";
import { hashKind, type Placement } from "./placement.ts";
import { rangesOf } from "./ranges.ts";
import { besideOf, type ReplicaSet, receiversOf } from "./topology.ts";

export const HEADER_BYTES = 32;
export const INTERVAL_BYTES = 24;
export const SET_BYTES = 64;
/** The offset of a set's range number. */
export const SET_RANGE = 6;
/** The offset of a set's links. */
export const SET_LINKS = 8;

/** The flag of a set that this node is a replica of. */
export const SELF_IS_REPLICA = 1;
/** This node is an additional owner while the range moves. */
export const SELF_IS_BESIDE = 2;
/** This node is not a replica, but has all the data. */
export const SELF_ANSWERS = 4;
const BESIDE_SHIFT = 4;
/** The position of the group number in the last word of an interval. */
const GROUP_SHIFT = 10;
/** The position of a node that is not a replica. */
export const NO_POSITION = 255;
/** The link to a datacenter that has no members for the set. */
export const NO_LINK = 0xffff;

/**
 * Returns the tables for a placement. For each other datacenter, a set gets the first replica for
 * which `isUp` is true, or the preferred replica if none is up. `spreadsExecutors` is true from
 * ring format 4 on.
 */
export function writeRingTables(
  placement: Placement,
  isUp: (member: Member) => boolean,
  spreadsExecutors = false,
  slow: ReadonlySet<Member> = new Set(),
): Uint8Array {
  const { topology, intervals, sets } = placement;
  const setsAt = HEADER_BYTES + intervals.length * INTERVAL_BYTES;
  const bytes = new Uint8Array(setsAt + sets.length * SET_BYTES);
  const view = new DataView(bytes.buffer);
  const [open, close] = topology.hashTag ?? [0, 0];
  const header = [
    hashKind(topology),
    open,
    close,
    intervals.length,
    sets.length,
    HEADER_BYTES,
    setsAt,
  ];
  for (const [i, word] of header.entries()) view.setUint32(4 * i, word, true);
  const groups = groupsOfSets(sets);
  view.setUint32(28, new Set(groups).size, true);
  let at = HEADER_BYTES;
  for (const { end, set } of intervals) {
    view.setBigUint64(at, end >> 64n, true);
    view.setBigUint64(at + 8, BigInt.asUintN(64, end), true);
    view.setUint32(at + 16, set, true);
    const { local } = sets[set]!;
    // Other members read from the executor. A replica derives stream IDs from it, and two replicas
    // must never both find themselves here.
    const isSlow = (member: Member) => slow.has(member) && !local.includes(topology.self);
    const executor = executorOrder(local, { spreadsExecutors, isSlow })[0]?.index ?? 0;
    view.setUint32(at + 20, groups[set]! * 2 ** GROUP_SHIFT + executor, true);
    at += INTERVAL_BYTES;
  }
  const { ofSets } = rangesOf(placement);
  for (const [i, set] of sets.entries()) {
    writeSet(view, at, set, topology.self, isUp, topology.moving?.answers === true);
    view.setUint16(at + SET_RANGE, ofSets[i]!, true);
    at += SET_BYTES;
  }
  return bytes;
}

function writeSet(
  view: DataView,
  at: number,
  set: ReplicaSet,
  self: Member,
  isUp: (member: Member) => boolean,
  answers: boolean,
): void {
  const { local, remote } = set;
  const beside = besideOf(set).filter((member) => member !== self);
  const isBeside = beside.length < besideOf(set).length;
  const position = local.indexOf(self);
  const others = local.filter((member) => member !== self);
  const own = isBeside ? SELF_IS_BESIDE | (answers ? SELF_ANSWERS : 0) : 0;
  view.setUint8(at, (position < 0 ? own : SELF_IS_REPLICA) | (beside.length << BESIDE_SHIFT));
  view.setUint8(at + 1, local.length);
  view.setUint8(at + 2, others.length);
  view.setUint8(at + 3, remote.length);
  view.setUint8(at + 4, position < 0 ? NO_POSITION : position);
  const near = others.findIndex(({ rack }) => rack === self.rack);
  view.setUint8(at + 5, Math.max(near, 0));
  const links = [
    ...[...others, ...beside].map(({ index }) => index),
    ...receiversOf(set).map((members) => (members.find(isUp) ?? members[0])?.index ?? NO_LINK),
  ];
  for (const [i, link] of links.entries()) view.setUint16(at + SET_LINKS + 2 * i, link, true);
}
