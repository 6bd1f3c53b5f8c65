/**
 * Explains why a group has no leader, and what its operator can do. `ringlet group recover` can
 * lose acknowledged writes, so it is suggested only when every connected member confirms the
 * outage.
 */

import { shellWord } from "../../base/shell-word.ts";
import { DEFAULT_GROUP } from "../default-group.ts";
import type { MemberLabel } from "../membership/who.ts";
import type { GroupStatus } from "./status.ts";

export interface GroupView {
  readonly name: string;
  readonly labelOf: MemberLabel;
  /** Undefined if this node does not know that the group has started. */
  readonly status: GroupStatus | undefined;
  /** Connected members that are known to have a log, the newest log first. */
  readonly holders: readonly string[];
  /** True if every connected member has reported that it has no leader either. */
  readonly isConfirmed: boolean;
  /** True if another member reports that it reaches all members, but no majority of the voters. */
  readonly othersLackVoters: boolean;
  /** The nodes that must connect before the group can start. */
  readonly awaited: readonly string[];
  /** The connected members, starting with this node. `absent` lists the others. */
  readonly present: readonly string[];
  readonly absent: readonly string[];
  /**
   * True if the leader assigns votes automatically, which it does once members have joined or left.
   */
  readonly followsMembers?: boolean;
  /** True if the members are owners under the autopilot. */
  readonly isPiloted?: boolean | undefined;
  /** Returns true if an absent member is running, but has left the group because of its disk. */
  readonly hasDiskFailure?: ((node: string) => boolean) | undefined;
  /**
   * True if this node has set its log aside after a power failure, because the log may be
   * incomplete. Undefined in a group whose members never do that.
   */
  readonly hasSetAsideLog?: boolean | undefined;
  /** The members in `absent` that are connected, but have set their logs aside too. */
  readonly abstaining?: readonly string[];
}

/** The flag with which members use the logs that they have set aside. */
const ACCEPT_LOSS = "--accept-data-loss yes";
/** The start of the reason if only that flag can give the group a leader. */
export const AWAITS_ACCEPTANCE = `the strict databases wait for ${ACCEPT_LOSS}`;
const ACCEPT_ADVICE = `start all members once with ${ACCEPT_LOSS} to continue with the newest log`;

/**
 * Returns who may have set a log aside after a power failure, if ACCEPT_LOSS can give the group a
 * leader: a majority of the members, this member, or the voters that have restarted.
 */
export function powerLossOf(view: GroupView): "majority" | "self" | "restarted" | undefined {
  const { status, hasSetAsideLog, present, absent } = view;
  if (hasSetAsideLog === undefined || status?.leader !== undefined) return undefined;
  if (status === undefined && 2 * setAsideAt(view).length > present.length + absent.length)
    return "majority";
  if (hasSetAsideLog) return "self";
  const hasReturned = hasLostMajority(view) && votesOf(view, status!).returned.length > 0;
  return hasReturned ? "restarted" : undefined;
}

const setAsideAt = ({ hasSetAsideLog, present, absent, abstaining }: GroupView): string[] => [
  ...(hasSetAsideLog ? [present[0]!] : []),
  ...absent.filter((one) => abstaining?.includes(one)),
];

/** Returns the reason why the group is unavailable, or undefined if it is available. */
export function unavailableReasonOf(view: GroupView): string | undefined {
  const [loss, affected] = [powerLossOf(view), setAsideAt(view).sort()];
  if (loss === "majority") {
    return `${AWAITS_ACCEPTANCE}: ${listOf(affected.map(view.labelOf))} lost power without --fsync always, so acknowledged writes may be missing. To accept that, ${ACCEPT_ADVICE}`;
  }
  const isUnlinked = (node: string) => view.status !== undefined || !affected.includes(node);
  const reason = leaderlessReason({ ...view, absent: view.absent.filter(isUnlinked) });
  if (reason === undefined || loss === undefined) return reason;
  return loss === "self"
    ? `${reason}. This member lost power without --fsync always, so its log may be incomplete. If that happened to a majority of the members, ${ACCEPT_ADVICE}`
    : `${reason}. If the restarted members lost power without --fsync always, they still have their logs: instead, ${ACCEPT_ADVICE}`;
}

/** Explains a leader that cannot commit, because too few voters have copied its data. */
export function uncopiedReasonOf({ name, status, labelOf }: GroupView): string | undefined {
  if (status === undefined || status.leader !== status.self) return undefined;
  const waiting = status.members.filter((one) => one.role !== "learns" && !one.matches);
  if (waiting.length === 0) return undefined;
  const names = listOf(waiting.map(({ node }) => labelOf(node)));
  return `the leader of ${titleOf(name)} cannot commit writes, because ${names} ${waiting.length === 1 ? "has" : "have"} not copied its data yet. If the copy does not finish, check the logs and the free memory there`;
}

function leaderlessReason(view: GroupView): string | undefined {
  const { name, status, awaited, labelOf } = view;
  if (status === undefined) {
    if (awaited.length === 0) return undefined;
    // A node without any connections cannot know whether the group is running elsewhere.
    return view.present.length === 1
      ? waitsForLeader(view)
      : `the group ${name} has not started: it is waiting for ${listOf(awaited.map(labelOf))}`;
  }
  if (status.leader !== undefined) return undefined;
  if (!view.isConfirmed) return waitsForLeader(view);
  const { all, needed } = status.votes;
  const { present, returned } = votesOf(view, status);
  if (present >= needed) return `the group ${name} is electing a leader`;
  if (!hasLostMajority(view)) return waitsForLeader(view);
  const votes = `the group ${name} has no majority: ${present} of ${all} voters are connected, ${needed} are needed`;
  const lost =
    returned.length === 0
      ? ""
      : `${listOf(returned.map(labelOf))} restarted without the log, and so without ${returned.length === 1 ? "its vote" : "their votes"}. `;
  const ofPair = isReturningPair(view)
    ? "A voter of a pair regains its vote within seconds. Only if it does not: "
    : "";
  return `${votes}. ${lost}${ofPair}${recoveryAdvice(view)}`;
}

/**
 * Returns true if only `ringlet group recover` at another member can give the group a leader: all
 * members are connected, they have no majority, and another member has the newest log.
 */
export function needsRecovery(view: GroupView): boolean {
  const { absent, holders, present } = view;
  const isElsewhere = holders.length > 0 && holders[0] !== present[0];
  return absent.length === 0 && isElsewhere && hasLostMajority(view) && !isReturningPair(view);
}

/** Returns true if StrandedLog can be expected to give the group a leader. */
const isReturningPair = ({ status, absent, holders }: GroupView): boolean =>
  status?.votes.all === 2 && absent.length === 0 && holders.length > 0;

/** Returns true if this member knows the voters, and all members together have no majority. */
export function lacksVoters({ status, absent }: GroupView): boolean {
  return (
    status?.knowsVoters === true &&
    absent.length === 0 &&
    status.votes.present < status.votes.needed
  );
}

/** Returns true if the connected members confirm that they cannot elect a leader. */
function hasLostMajority(view: GroupView): boolean {
  const { status, holders, absent } = view;
  if (status === undefined || status.leader !== undefined || !view.isConfirmed) return false;
  const { needed } = status.votes;
  if (votesOf(view, status).present >= needed) return false;
  // The voters may have changed since the start, and may have a quorum among the members with a log
  // or among the disconnected members.
  const mayHaveMajority = holders.length >= needed || absent.length >= view.present.length;
  return status.knowsVoters || view.othersLackVoters || !mayHaveMajority;
}

/** Counts the connected voters, and lists the voters that have restarted without their log. */
function votesOf({ holders, absent, othersLackVoters }: GroupView, status: GroupStatus) {
  // A member without a log knows only the initial voters. It assumes that a restarted voter with a
  // log has regained its vote, unless a member that knows the voters reports otherwise.
  const restarted = status.members
    .filter(({ node, role }) => role === "returns" && !absent.includes(node))
    .map(({ node }) => node);
  const isKnown = status.knowsVoters || othersLackVoters;
  const returned = restarted.filter((node) => isKnown || !holders.includes(node));
  return { present: status.votes.present + restarted.length - returned.length, returned };
}

function waitsForLeader(view: GroupView): string {
  const waits = `this member is waiting to hear from a leader of the group ${view.name}`;
  const reasons = absences(view, (names) => `is not connected to ${names}`);
  return [waits, ...reasons].join(", and ");
}

/** Returns a clause for the disconnected members, worded by `unlinked`, and one for failed disks. */
function absences(
  { absent, labelOf, hasDiskFailure }: GroupView,
  unlinked: (names: string) => string,
): string[] {
  const failed = absent.filter((node) => hasDiskFailure?.(node));
  const others = absent.filter((node) => !failed.includes(node));
  const disks = failed.length === 1 ? "its disk" : "their disks";
  return [
    others.length > 0 && unlinked(listOf(others.map(labelOf))),
    failed.length > 0 &&
      `${listOf(failed.map(labelOf))} cannot write to ${disks}: free disk space there, or repair ${disks}`,
  ].filter((clause) => clause !== false);
}

function recoveryAdvice(view: GroupView): string {
  const { name, absent, followsMembers, isPiloted, labelOf } = view;
  const [newest] = view.holders;
  const sentences = (unlinked: (names: string) => string) => absences(view, unlinked).join(". ");
  if (isPiloted && absent.length > 0) {
    return `${sentences((names) => `There is no link to ${names}`)}. If these owners are lost for good, run \`ringlet recover --lost ${absent.map(labelOf).join()}\``;
  }
  const recover = `\`ringlet group recover${name === DEFAULT_GROUP ? "" : ` --group ${shellWord(commandNameOf(name))}`}\``;
  if (newest === undefined) {
    if (absent.length === 0 && view.hasSetAsideLog) return "No member has a complete log";
    if (absent.length === 0 && isPiloted) {
      return `No owner has the log. To start again empty, run ${recover} at any owner`;
    }
    return absent.length === 0
      ? "No member has the log. The group will start again empty in a moment"
      : `${sentences((names) => `Start ${names}, which may have the log`)}. Only if the log is permanently lost, run ${recover} at any other member: the group then starts again empty`;
  }
  const others =
    followsMembers === true
      ? "it then briefly becomes the only voter, and adds other voters automatically"
      : "it then becomes the only voter until you add others with `ringlet group add`";
  return absent.length === 0
    ? `Run ${recover} at ${labelOf(newest)}, which has the newest log: ${others}`
    : `${sentences((names) => `Start or reconnect ${names}`)}. Only if the data there is permanently lost, run ${recover} at ${labelOf(newest)}, which has the newest log of the connected members: writes that are not in this log are lost, and ${others}. If whole machines are permanently lost, \`ringlet recover --lost <hosts>\` removes them and recovers all groups`;
}

const HAS_LEFT = "this node has left";

/** Explains why a member has left its group after an error, and what to do. */
export function failureOf(name: string, error: unknown, mayRejoin = false): string {
  const group = titleOf(name);
  const code = (error as { readonly code?: unknown } | undefined)?.code;
  if (code === "RAFT_COMMIT_BEYOND_LOG") {
    return `${HAS_LEFT} ${group} because its data directory has gone back in time: unless the node replaces its data by itself, start it with an empty directory`;
  }
  const restart = `restart the node${mayRejoin ? " if it does not rejoin by itself" : ""}`;
  if (code === "TOO_MANY_OPEN_FILES" && mayRejoin) {
    return `${HAS_LEFT} ${group} until it has a free file descriptor: close unused connections and files, or raise the limit on open files`;
  }
  return code === "DISK_FULL"
    ? `${HAS_LEFT} ${group} because its disk is full: free disk space, then ${restart}`
    : `${HAS_LEFT} ${group} because of an error: fix the cause that is in its log, then ${restart}`;
}

const STRICT_NAME = "strict databases";

/** Returns the name of a group as it is written in a sentence. */
export const titleOf = (name: string): string =>
  name === STRICT_NAME ? `the ${name}` : `the group ${name}`;

/** Returns the name of a group as it is written on the command line. */
export const commandNameOf = (name: string): string => (name === STRICT_NAME ? "strict" : name);

const listOf = (names: readonly string[]): string =>
  names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
