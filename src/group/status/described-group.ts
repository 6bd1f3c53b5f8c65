/**
 * The JSON description of the strict databases' Raft group. It is part of the /ring endpoint, and
 * `ringlet status` prints it.
 */
import type { GroupRole } from "./status.ts";
import type { TimeOffset } from "./time-offset.ts";

export interface DescribedGroup {
  /** The number of this member's shard. Without shards, all strict databases share group 0. */
  readonly group: number;
  /** The numbers of the strict databases, or "all". */
  readonly databases: string;
  /** The leader's `place`, as listed in `members`. Null if there is no leader. */
  readonly leader: string | null;
  readonly self: string;
  readonly term: number;
  /** The reason why the group cannot commit. Empty if the group is available. */
  readonly waits: string;
  /** Present if this member has left the group after an error, which `waits` describes. */
  readonly hasLeft?: true;
  readonly members: readonly DescribedGroupMember[];
  readonly voters: number;
  readonly votersPresent: number;
  readonly votersNeeded: number;
  /** The commit index as known to this member. `applied` is the last index that it has applied. */
  readonly committed: number;
  readonly applied: number;
  /** The size of this member's log, in entries and in bytes. */
  readonly logEntries: number;
  readonly logBytes: number;
  /**
   * The time of the last snapshot and log compaction, in ms since the epoch. Null if there was
   * none.
   */
  readonly snapshotAt: number | null;
  /** The number of snapshots that this member has received from other members. */
  readonly copiedStates: number;
  /**
   * The number of times that this member's data was found to differ from the other members' data.
   */
  readonly differences: number;
  /** The number of slices of this member's data that were found to match the majority. */
  readonly matchedSlices: number;
  /**
   * The duration of the last full data check, in ms. Null unless this member is the leader and has
   * completed one.
   */
  readonly fullScanMs: number | null;
  /** The maximum staleness of this member's local reads, in ms. Null if unknown. */
  readonly staleMs: number | null;
  /** Omitted until a leader has compared the time with the clocks, and by older releases. */
  readonly timeOffset?: TimeOffset | undefined;
  /**
   * The time at which the databases restarted empty because no member had their log, in ms since the
   * epoch. Omitted unless that has happened since this member started.
   */
  readonly restartedEmptyAt?: number | undefined;
  /** Omitted by older releases. */
  readonly logVersion?: LogVersionState | undefined;
  /** Omitted if no connected member has a bucket, and by older releases. */
  readonly backup?: DescribedBackup | undefined;
}

export interface LogVersionState {
  /** The version that this member has applied, and the newest one that its release supports. */
  readonly current: number;
  readonly latest: number;
  /** The members that prevent a switch to `latest`. */
  readonly blockers: readonly {
    readonly place: string;
    readonly reason: "older" | "postponed" | "unseen";
  }[];
}

/** The backup of a strict cluster in a bucket. */
export interface DescribedBackup {
  readonly url: string;
  /** The peer address of the member that runs the backup. Null if there is none. */
  readonly member: string | null;
  readonly state: "starting" | "waiting" | "refused" | "current" | "gap" | "stopped";
  /** The best verdict that the cluster can have. */
  readonly verdict: "Healthy" | "Catching up" | "Degraded" | "Unavailable";
  /** Unless the verdict is "Healthy", a clause about `member`, or else about the cluster. */
  readonly problem: string;
  /** The age of the oldest write that cannot be restored yet, in ms. */
  readonly lagMs: number;
  readonly pendingBytes: number;
  /** The number of gaps that the reporting member knows of. Each change of writer causes one. */
  readonly gaps: number;
  /** The time of the writer's newest snapshot, in ms since the epoch. Null if it has none. */
  readonly snapshotAt: number | null;
}

export interface DescribedGroupMember {
  readonly place: string;
  /** The address at which other members reach this member. Null if unknown. */
  readonly address: string | null;
  readonly role: GroupRole;
  /**
   * The member's lag in entries. `lagSeconds` is how long it has been lagging. Both are null if
   * unknown: only the leader knows them, and it knows the entries only after the member has
   * replied.
   */
  readonly lacks: number | null;
  readonly lagSeconds: number | null;
}
