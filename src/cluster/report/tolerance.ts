/** Computes how many more members and machines can fail, and what limits that. */

import { isLoopback } from "../../base/host-port.ts";
import type { Member } from "../placement/member.ts";
import { majority } from "../quorum/levels.ts";
import { badLinksAmong, despiteBadLinks } from "./bad-links.ts";
import {
  type Fault,
  isInTransit,
  isReachable,
  machineOf,
  operatorAddress,
  type Participant,
  type Quorum,
  type QuorumSource,
  quorumsOf,
  responds,
  type SeenMember,
} from "./quorums.ts";

/** The number of further failures that the cluster survives, whichever members they hit. */
export interface Tolerance {
  /** Null if unknown, and -1 if too many members have failed already. */
  readonly members: number | null;
  /** The same for machines. Without the option `machine`, the host of a peer address is a machine. */
  readonly machines: number | null;
  /** The limiting factor, or why the tolerance is unknown. The wording may change in any release. */
  readonly limitedBy: string;
}

export interface Tolerances {
  /** Failures after which every key and Raft group, the topology and the users have a quorum. */
  readonly availability: Tolerance;
  /** Simultaneous, permanent losses after which every acknowledged write still has a copy. */
  readonly data: Tolerance;
}

export interface ToleranceReport extends Tolerances {
  /** The members that do not count in some quorum, by client address. */
  readonly faults: readonly (Fault & { readonly member: string })[];
}

type StoringRing = QuorumSource & { members(): readonly SeenMember[] };

/** The tolerance of one quorum. */
interface Margin {
  readonly members: number;
  readonly machines: number;
  readonly text: string;
  readonly participants: readonly Participant[];
}

export function tolerancesOf(ring: QuorumSource, views: readonly SeenMember[]): ToleranceReport {
  const machines = ring.autopilot?.machines;
  const members = withMachines(ring, views);
  const silent = members.filter((view) => {
    const hasReported = view.condition && (machines === undefined || view.machine !== undefined);
    return isReachable(view) && !isInTransit(view) && !hasReported;
  });
  if (silent.length > 0) {
    const limitedBy = `there is no health report from ${silent.map(operatorAddress).join(", ")} (${machines ? "starting" : "starting, or a Dynomite node"})`;
    return unknownTolerance(limitedBy);
  }
  const links = badLinksAmong(members);
  const quorums = quorumsOf(ring, members).map((one) => despiteBadLinks(one, links, members));
  const faults = quorums
    .flatMap(({ participants }) => participants)
    .flatMap(({ name, fault }) => (fault ? { ...fault, member: name } : []));
  return {
    faults: [...new Map(faults.map((fault) => [fault.member + fault.text, fault])).values()],
    availability: lowest(quorums.map(availabilityMargin)),
    data: lowest(quorums.flatMap((quorum) => dataMargin(quorum) ?? [])),
  };
}

/**
 * Returns true if this member's disk has failed, and members on other machines form a quorum that can
 * store every key. Only then should clients go elsewhere: with --members, the whole machine follows.
 */
export function isDiskOutdone(ring: StoringRing): boolean {
  const members = withMachines(ring, ring.members());
  const { index, datacenter } = ring.placement.topology.self;
  const self = members.find(({ member }) => member.index === index)!;
  if (self.condition?.hasDiskFailure !== true) return false;
  return quorumsOf(ring, members)
    .filter((quorum) =>
      self.condition!.levels.length > 0 ? quorum.datacenter === datacenter : quorum.data,
    )
    .every((quorum) => storesWithout(quorum, [self]));
}

/** Returns false if a disk has failed, and the replicas on other machines are too few for a quorum. */
export function canStoreAt(ring: StoringRing, replicas: readonly Member[]): boolean {
  const members = withMachines(ring, ring.members());
  const failed = members.filter((view) => isReachable(view) && view.condition?.hasDiskFailure);
  if (failed.length === 0) return true;
  const isOfReplicas = ({ datacenter, participants }: Quorum) =>
    datacenter !== undefined &&
    replicas.every(({ index }) => participants.some((one) => one.index === index));
  return quorumsOf(ring, members)
    .filter(isOfReplicas)
    .every((quorum) => storesWithout(quorum, failed));
}

/** Returns true if a majority of a quorum responds without the machines of the `failed` members. */
function storesWithout(quorum: Quorum, failed: readonly SeenMember[]): boolean {
  const { participants, needed, datacenter } = quorum;
  // Replicas on loopback are separate servers that stand for machines, each with its own readiness.
  const machines = failed.map(machineOf).filter((machine) => !isLoopback(machine));
  // A ring's replica with a hung disk acknowledges writes. If they waited for a sync, it would be silent.
  const stores = (fault: Fault | undefined) =>
    responds(fault) || (datacenter !== undefined && fault?.isOfSyncs === true);
  const storing = participants.filter(
    ({ machine, fault }) => !machines.includes(machine) && stores(fault),
  );
  return storing.length >= Math.max(needed, majority(participants.length));
}

const withMachines = ({ autopilot }: QuorumSource, views: readonly SeenMember[]): SeenMember[] =>
  views.map((view) => ({ ...view, machine: autopilot?.machines?.[view.member.index] }));

export function unknownTolerance(limitedBy: string): ToleranceReport {
  const unknown = { members: null, machines: null, limitedBy };
  return { availability: unknown, data: unknown, faults: [] };
}

function availabilityMargin({ text, participants, needed }: Quorum): Margin {
  const responding = participants.filter(({ fault }) => responds(fault));
  const spare = responding.length < needed ? -1 : Math.max(0, sound(participants).length - needed);
  const need = participants.length > 1 ? `, of which ${needed} must respond` : "";
  return marginOf(spare, participants, `${text}${need}`);
}

function dataMargin({ text, participants, data }: Quorum): Margin | undefined {
  if (data === undefined) return undefined;
  const { acknowledged } = data;
  const holders = data.holders.map((one) =>
    one.fault?.isOfClients ? { ...one, fault: undefined } : one,
  );
  const copies = sound(holders).length;
  const hasCopy = holders.some(({ fault }) => fault?.kind !== "absent");
  const spare = hasCopy ? Math.max(0, Math.min(copies, acknowledged) - 1) : -1;
  const rule = participants.length > 1 ? `, and a write is acknowledged by ${acknowledged}` : "";
  return marginOf(spare, holders, `${text}${rule}`);
}

const sound = (participants: readonly Participant[]): Participant[] =>
  participants.filter(({ fault }) => fault === undefined);

/** In the worst case, the machines with the most participants fail first. */
function marginOf(members: number, participants: readonly Participant[], text: string): Margin {
  let [left, machines] = [members, Math.min(members, 0)];
  for (const [, count] of machinesOf(participants)) {
    left -= count;
    if (left >= 0) machines++;
  }
  return { members, machines, text, participants };
}

/** Counts the sound participants on each machine, the largest count first. */
function machinesOf(participants: readonly Participant[]): [host: string, count: number][] {
  const counts = new Map<string, number>();
  for (const { machine } of sound(participants))
    counts.set(machine, (counts.get(machine) ?? 0) + 1);
  return [...counts].sort(([, one], [, other]) => other - one);
}

function lowest(margins: readonly Margin[]): Tolerance {
  const ofMembers = margins.reduce((low, one) => (one.members < low.members ? one : low));
  const ofMachines = margins.reduce(
    (low, one) => (one.machines < low.machines ? one : low),
    ofMembers,
  );
  const clauses = [...new Set([ofMembers, ofMachines])].flatMap(({ text, participants }) => [
    text,
    ...participants.flatMap(({ name, fault }) => (fault ? `${name} ${fault.text}` : [])),
  ]);
  if (ofMachines.machines < ofMachines.members) {
    const [host, count] = machinesOf(ofMachines.participants)[0]!;
    clauses.push(`${count} are on the machine ${host}`);
  }
  const limitedBy = [...new Set(clauses)].join("; ");
  return { members: ofMembers.members, machines: ofMachines.machines, limitedBy };
}
