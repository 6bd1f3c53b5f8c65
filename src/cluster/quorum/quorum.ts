/**
 * Checks whether enough replicas are available for a request, and builds the error if they are not.
 */
import { RingletError } from "../../base/errors.ts";
import { UNKNOWN } from "../../base/outcome-texts.ts";
import { memberName } from "../placement/member.ts";
import { besideOf, type Member, type ReplicaSet, type Topology } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";
import {
  type ConsistencyLevel,
  countsEveryDatacenter,
  neededReplicas,
  neededToWrite,
} from "./levels.ts";

/** The replicas of an operation, its consistency level, and its Runtime.monotonic() deadline. */
export interface Reach {
  readonly set: ReplicaSet;
  readonly level: ConsistencyLevel;
  readonly deadline: number;
  /** The time after which a write must not start, in ms since the epoch. */
  readonly startBy?: number | undefined;
  /** True if a write depends on whether its missing keys have been deleted, as after WATCH. */
  readonly needsTombstones?: boolean | undefined;
  /** Set for a write of this member's clients. Throws or rejects if they have given it up. */
  readonly confirm?: (() => Promise<void> | undefined) | undefined;
}

/** The error NO_QUORUM: a consistency level could not be met. */
export class QuorumFailure extends RingletError {
  /**
   * `got` of the `n` configured replicas answered, and `need` were required. `unknown` is true if
   * something was written that may become visible later.
   */
  constructor(got: number, need: number, n: number, unknown: boolean, explanation = "") {
    super("NO_QUORUM", quorumText(got, need, n, unknown) + explanation);
  }
}

/** Every replica of some keys is down, or has refused a request. Nothing was done. */
export class NoReplicaFailure extends QuorumFailure {
  /** Rings that do not place keys by slot keep Dynomite's exact text. */
  constructor({ local }: ReplicaSet, level: ConsistencyLevel, { hash }: Topology) {
    const explanation =
      local.length === 1 && hash === "slot"
        ? `: ${memberName(local[0]!)}, the only member that stores the key, is down or restarting; nothing was done, try again`
        : "";
    super(0, neededReplicas(level, local.length), local.length, false, explanation);
  }
}

/** Returns the error text in Dynomite's wording, without the error code. */
export function quorumText(got: number, need: number, n: number, unknown: boolean): string {
  const tail = unknown ? UNKNOWN : "";
  const counts = `(${need} of ${n} needed, ${got} answered)`;
  if (need > 1 || got !== 0) return `Dynomite: Failed to achieve Quorum ${counts}${tail}`;
  return `Peer: Peer Node ${unknown ? "refused connection" : "is not connected"} ${counts}${tail}`;
}

/** Returns true if a replica can take part in a request. */
export type Usable = (member: Member) => boolean;

/**
 * Throws QuorumFailure if too few of the configured replicas can take part. Nothing has been sent
 * at this point, so only `self` counts as having answered. DC_EACH_SAFE_QUORUM checks every
 * datacenter, and the other levels only this node's.
 */
export function requireReach(
  set: ReplicaSet,
  level: ConsistencyLevel,
  self: Member,
  isUsable: Usable,
): void {
  throwIfShort(reachShortfall(set, level, isUsable), self);
}

/** A datacenter in which fewer than `need` of the `n` replicas can take part. */
interface Shortfall {
  readonly usable: readonly Member[];
  readonly need: number;
  readonly n: number;
}

function throwIfShort(shortfall: Shortfall | undefined, self: Member): void {
  if (shortfall === undefined) return;
  const { usable, need, n } = shortfall;
  throw new QuorumFailure(usable.includes(self) ? 1 : 0, need, n, false);
}

/** The rule of requireReach(). Returns undefined if enough replicas can take part. */
export function reachShortfall(
  set: ReplicaSet,
  level: ConsistencyLevel,
  isUsable: Usable,
): Shortfall | undefined {
  for (const [i, group] of groupsOf(set, level).entries()) {
    // The datacenter is joining or has left.
    if (i > 0 && group.length === 0) continue;
    const need = neededReplicas(level, group.length);
    const usable = group.filter(isUsable);
    if (usable.length < need) return { usable, need, n: group.length };
  }
  return undefined;
}

/**
 * Returns the number of acknowledgements that `self` needs from one datacenter for a write. Even at
 * DC_ONE, a leaving member waits for a member that stays, because its hints leave with it.
 */
export function acknowledgementsFor(
  level: ConsistencyLevel,
  replicas: readonly Member[],
  beside: readonly Member[],
  self: Member,
): number {
  const need = neededToWrite(level, replicas.length, beside.length);
  if (!self.isLeaving || level !== "DC_ONE") return need;
  const all = [...replicas, ...beside];
  const leaving = all.filter(({ isLeaving }) => isLeaving).length;
  return leaving === all.length ? need : leaving + 1;
}

/**
 * Like requireReach(), but for a write, which also goes to the additional owners of a moving range.
 */
export function requireTakers(
  set: ReplicaSet,
  level: ConsistencyLevel,
  self: Member,
  isUsable: Usable,
): void {
  throwIfShort(takersShortfall(set, level, self, isUsable), self);
}

/** The rule of requireTakers(). Returns undefined if enough replicas can take part. */
export function takersShortfall(
  set: ReplicaSet,
  level: ConsistencyLevel,
  self: Member,
  isUsable: Usable,
): Shortfall | undefined {
  const ofReplicas = reachShortfall(set, level, isUsable);
  if (ofReplicas !== undefined || (set.beside === undefined && !self.isLeaving)) return ofReplicas;
  for (const [i, group] of groupsOf(set, level).entries()) {
    const all = [...group, ...besideOf(set, i)];
    const need = acknowledgementsFor(level, group, besideOf(set, i), self);
    const usable = all.filter(isUsable);
    if (usable.length < need) return { usable, need, n: all.length };
  }
  return undefined;
}

/**
 * Returns true if a member may be asked to read. Another member only has to be reachable, because
 * it knows best whether it is fenced and then refuses. This node must also not be fenced.
 */
export function mayBeRead(
  port: Pick<RingPort, "topology" | "isUp" | "isFenced">,
  member: Member,
): boolean {
  return port.isUp(member) && !(member === port.topology.self && port.isFenced);
}

/** Returns the replicas that a level counts, by datacenter. This node's datacenter comes first. */
export function groupsOf(set: ReplicaSet, level: ConsistencyLevel): readonly (readonly Member[])[] {
  return countsEveryDatacenter(level) ? [set.local, ...set.remote] : [set.local];
}
