/** Decides what a member does after it has found that its data directory has gone back in time. */
import { RingletError } from "../../base/errors.ts";
import { isMajority } from "../../cluster/quorum/levels.ts";

export interface OtherMember {
  /**
   * An "empty" member is still copying its data. A "reset" member has restarted its history after
   * the missing marks, as a restored member does when it continues.
   */
  readonly condition: "intact" | "old" | "empty" | "reset";
  /** True if the member is neither old nor still copying its data. */
  readonly hasData: boolean;
  /** By how much its directory is newer than this member's, in ms. -Infinity if unknown. */
  readonly aheadMs: number;
}

export interface Situation {
  /** The IDs of all members, and of the replicas of each range that this member holds. */
  readonly members: readonly string[];
  readonly ranges: readonly (readonly string[])[];
  /** The other members that answer, by ID. */
  readonly others: ReadonlyMap<string, OtherMember>;
  /** True if all members that know of the missing marks have restarted too. */
  readonly mayBeFullRestore: boolean;
  /** The time that the directory lacks, in ms. Infinity if the evidence is not a mark. */
  readonly gapMs: number;
  /** The longest gap in which no tombstone is freed, in ms. */
  readonly briefMs: number;
  /** True if the members that answer have the topology from which `ranges` comes. */
  readonly hasSameTopology: boolean;
  /** True if this member has voted or stored writes on top of the old data. */
  readonly hasDiverged: boolean;
  readonly hasRingDatabases: boolean;
  readonly hasStrictDatabases: boolean;
  /** The setting --accept-data-loss. */
  readonly acceptsLoss: boolean;
  readonly waitedMs: number;
}

/**
 * "replace": set all files aside, and copy the data. "refill": the same for the ring databases only.
 * The members of Resumption continue with the files.
 */
export type Decision = "wait" | "replace" | "refill" | "stop" | Resumption;
export type Resumption = keyof typeof RESUMPTION_WARNINGS;

export const RESUMPTION_WARNINGS = {
  "resume-restored":
    "All members seem to be restored from copies. This member continues with its files, and fetches what is newer from the others.",
  "resume-sole":
    "This member continues with its old data directory, because no other member has its keys. Writes and deletions of those keys since the copy was made are lost.",
  "resume-forced":
    "This member continues with its old data directory, because of --accept-data-loss. Remove the flag before the next start.",
};

/** How long a member waits for an intact majority, in ms. */
export const MAJORITY_WAIT_MS = 10_000;
/** How long it waits for the rest of a cluster that may have been restored as a whole, in ms. */
const RESTORE_WAIT_MS = 60_000;

export function decide(situation: Situation): Decision {
  const { members, ranges, others, mayBeFullRestore, acceptsLoss, waitedMs } = situation;
  const isComplete = others.size === members.length - 1;
  const hasWaited = waitedMs >= MAJORITY_WAIT_MS;
  const hasData = (ids: readonly string[]) =>
    isMajority(ids.filter((id) => others.get(id)?.hasData).length, ids.length);
  const restored = mayBeFullRestore && isComplete ? decideAfterRestore(situation) : undefined;
  if (restored !== undefined) return restored;
  if ([members, ...ranges].every(hasData) && (hasWaited || !mayBeFullRestore)) return "replace";
  if (isSoleReplica(situation) && (isComplete || hasData(members))) return "resume-sole";
  if (acceptsLoss && (hasWaited || isComplete)) return "resume-forced";
  return waitedMs >= (mayBeFullRestore ? RESTORE_WAIT_MS : MAJORITY_WAIT_MS) ? "stop" : "wait";
}

/** Returns true if no other member shares any data with this member. */
function isSoleReplica({ ranges, hasSameTopology, hasStrictDatabases, gapMs }: Situation): boolean {
  if (!hasSameTopology || hasStrictDatabases || gapMs === Infinity) return false;
  return ranges.length > 0 && ranges.every((ids) => ids.length === 1);
}

/** Decides once all members have restarted and answer. Returns undefined if no choice is safe yet. */
function decideAfterRestore(situation: Situation): Decision | undefined {
  const { members, ranges, others, gapMs, briefMs } = situation;
  const othersIn = (ids: readonly string[]) => ids.flatMap((id) => others.get(id) ?? []);
  const isIntact = ({ condition }: OtherMember) => condition === "intact";
  const isOld = ({ condition }: OtherMember) => condition === "old";
  const hasMajority = [members, ...ranges].every((ids) =>
    isMajority(othersIn(ids).filter(isIntact).length, ids.length),
  );
  if (gapMs <= briefMs) {
    return hasMajority && !othersIn(members).some(isOld) ? "replace" : "resume-restored";
  }
  if (hasMajority) return "replace";
  if (isSoleReplica(situation)) return "resume-sole";
  if (!situation.hasSameTopology || situation.hasDiverged) return undefined;
  // A replica of unknown age may have newer data, unless it has copied that of a known replica.
  const isUncertain = (replicas: readonly OtherMember[]) =>
    replicas.some(({ hasData, aheadMs }) => hasData && aheadMs === -Infinity) &&
    !replicas.some((one) => !isOld(one) && one.aheadMs >= -briefMs);
  if (ranges.map(othersIn).some(isUncertain)) return undefined;
  // Only a replica that is far ahead can have freed the tombstone of a key that this member has.
  const farAhead = othersIn(ranges.flat()).filter(({ aheadMs }) => aheadMs > briefMs);
  if (farAhead.length === 0 || !situation.hasRingDatabases) return "resume-restored";
  const sources = ranges.map((ids) =>
    othersIn(ids).filter(({ aheadMs, condition }) => aheadMs > 0 && condition !== "empty"),
  );
  if (sources.some((newer) => newer.length === 0)) {
    // This member has the newest copy of a range, so it cannot give up its table.
    return farAhead.some(isIntact) ? undefined : "resume-restored";
  }
  return sources.some((newer) => newer.every(isOld)) ? undefined : "refill";
}

/** The reason why a node must stop. */
export interface OldDirectory {
  /** True if the runtime should set the files aside, and start the node again. */
  readonly mayReplace: boolean;
  /** Set if only the table is to be set aside. The value is the argument of forgetOldTable(). */
  readonly refillsSince?: number;
  /** RingletError DATA_REPLACED if `mayReplace` is true, and otherwise DATA_OLD. */
  readonly error: RingletError;
}

const REMEDY =
  "If members are down, start them, and then restart this member: it copies the data from an intact majority. Otherwise, put the current directory back, or run ringlet recover on a member that is intact. To continue with the old data, start this member once with --accept-data-loss yes; deleted keys can then return, and acknowledged writes can be lost";

export function oldDirectory(mayReplace: boolean, evidence: string): OldDirectory {
  const cause = `the data directory has gone back in time, as after a restore from an old copy: ${evidence}`;
  const error = mayReplace
    ? new RingletError("DATA_REPLACED", cause)
    : new RingletError(
        "DATA_OLD",
        `${cause}. No intact majority of its replicas answers, so the member has stopped, and its files stay in place. ${REMEDY}`,
      );
  return { mayReplace, error };
}
