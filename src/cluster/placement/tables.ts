/**
 * Writes a placement as the routing tables of the kernel. base/layouts/routing.ts defines their
 * layout.
 */

import {
  INTERVAL_AT,
  REPLICA_SET_AT,
  ROUTING_AT,
  ROUTING_BYTES,
  ROUTING_SHIFT,
  SELF_ROLE,
} from "../../base/layouts/routing.ts";
import { executorOrder, groupsOfSets } from "./executors.ts";
import type { Member } from "./member.ts";
import { hashKind, type Placement } from "./placement.ts";
import { rangesOf } from "./ranges.ts";
import { besideOf, type ReplicaSet, receiversOf } from "./topology.ts";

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
  const setsAt = ROUTING_BYTES.header + intervals.length * ROUTING_BYTES.interval;
  const bytes = new Uint8Array(setsAt + sets.length * ROUTING_BYTES.set);
  const view = new DataView(bytes.buffer);
  const [open, close] = topology.hashTag ?? [0, 0];
  view.setUint32(ROUTING_AT.hashKind, hashKind(topology), true);
  view.setUint32(ROUTING_AT.tagOpen, open, true);
  view.setUint32(ROUTING_AT.tagClose, close, true);
  view.setUint32(ROUTING_AT.intervalCount, intervals.length, true);
  view.setUint32(ROUTING_AT.setCount, sets.length, true);
  view.setUint32(ROUTING_AT.intervalsOffset, ROUTING_BYTES.header, true);
  view.setUint32(ROUTING_AT.setsOffset, setsAt, true);
  const groups = groupsOfSets(sets);
  view.setUint32(ROUTING_AT.groupCount, new Set(groups).size, true);
  let at = ROUTING_BYTES.header;
  for (const { end, set } of intervals) {
    view.setBigUint64(at, end >> 64n, true);
    view.setBigUint64(at + INTERVAL_AT.endLow, BigInt.asUintN(64, end), true);
    view.setUint32(at + INTERVAL_AT.set, set, true);
    const { local } = sets[set]!;
    // Other members read from the executor. A replica derives stream IDs from it, and two replicas
    // must never both find themselves here.
    const isSlow = (member: Member) => slow.has(member) && !local.includes(topology.self);
    const executor = executorOrder(local, { spreadsExecutors, isSlow })[0]?.index ?? 0;
    view.setUint32(
      at + INTERVAL_AT.execution,
      groups[set]! * 2 ** ROUTING_SHIFT.group + executor,
      true,
    );
    at += ROUTING_BYTES.interval;
  }
  const { ofSets } = rangesOf(placement);
  for (const [i, set] of sets.entries()) {
    writeSet(view, at, set, topology.self, isUp, topology.moving?.answers === true);
    view.setUint16(at + REPLICA_SET_AT.range, ofSets[i]!, true);
    at += ROUTING_BYTES.set;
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
  const own = isBeside ? SELF_ROLE.beside | (answers ? SELF_ROLE.answers : 0) : 0;
  view.setUint8(
    at,
    (position < 0 ? own : SELF_ROLE.replica) | (beside.length << ROUTING_SHIFT.beside),
  );
  view.setUint8(at + REPLICA_SET_AT.replicas, local.length);
  view.setUint8(at + REPLICA_SET_AT.localLinks, others.length);
  view.setUint8(at + REPLICA_SET_AT.remoteLinks, remote.length);
  view.setUint8(at + REPLICA_SET_AT.position, position < 0 ? NO_POSITION : position);
  const near = others.findIndex(({ rack }) => rack === self.rack);
  view.setUint8(at + REPLICA_SET_AT.nearest, Math.max(near, 0));
  const links = [
    ...[...others, ...beside].map(({ index }) => index),
    ...receiversOf(set).map((members) => (members.find(isUp) ?? members[0])?.index ?? NO_LINK),
  ];
  for (const [i, link] of links.entries())
    view.setUint16(at + REPLICA_SET_AT.links + 2 * i, link, true);
}
