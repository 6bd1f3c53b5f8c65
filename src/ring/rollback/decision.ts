/** Decides what a member does after it has found that its data directory has gone back in time. */
import { RingletError } from "../../base/errors.ts";
import { isMajority } from "../quorum/levels.ts";

export interface Situation {
  /** The IDs of all members, and of the replicas of each range that this member holds. */
  readonly members: readonly string[];
  readonly ranges: readonly (readonly string[])[];
  /** The other members that answer, by ID. An "empty" member is still copying its data. */
  readonly others: ReadonlyMap<string, "intact" | "old" | "empty">;
  /** True if only moments are missing, and all members that know of them have restarted too. */
  readonly mayBeFullRestore: boolean;
  /** The setting --accept-data-loss. */
  readonly acceptsLoss: boolean;
  readonly waitedMs: number;
}

/** "replace": set the files aside, and copy the data. "resume": continue with the files. */
export type Decision = "wait" | "replace" | "resume" | "stop";

/** How long a member waits for an intact majority, in ms. */
export const MAJORITY_WAIT_MS = 10_000;
/** How long it waits for the rest of a cluster that may have been restored as a whole, in ms. */
const RESTORE_WAIT_MS = 60_000;

export function decide(situation: Situation): Decision {
  const { members, ranges, others, mayBeFullRestore, acceptsLoss, waitedMs } = situation;
  const hasMajority = [members, ...ranges].every((ids) =>
    isMajority(ids.filter((id) => others.get(id) === "intact").length, ids.length),
  );
  const isComplete = others.size === members.length - 1;
  if (mayBeFullRestore && isComplete) {
    return hasMajority && ![...others.values()].includes("old") ? "replace" : "resume";
  }
  const hasWaited = waitedMs >= MAJORITY_WAIT_MS;
  if (hasMajority && (hasWaited || !mayBeFullRestore)) return "replace";
  if (acceptsLoss && (hasWaited || isComplete)) return "resume";
  return waitedMs >= (mayBeFullRestore ? RESTORE_WAIT_MS : MAJORITY_WAIT_MS) ? "stop" : "wait";
}

/** The reason why a node must stop. */
export interface OldDirectory {
  /** True if the runtime should set the files aside, and start the node again. */
  readonly mayReplace: boolean;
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
