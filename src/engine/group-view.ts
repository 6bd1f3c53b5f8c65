/**
 * The Raft group of the strict databases, as seen by operators and by Cluster and Sentinel clients.
 */

import type { StepDownRequest, StepDownResult } from "../group/membership/step-down.ts";
import type { LogVersionState } from "../group/status/described-group.ts";
import type { GroupStatus } from "../group/status/status.ts";
import type { TimeOffset } from "../group/status/time-offset.ts";

/** The size of a Raft log and the time of its last compaction. */
export interface LogCounters {
  readonly entries: number;
  readonly bytes: number;
  /** Milliseconds since the log was last compacted. Undefined if it never was. */
  readonly shortenedMs: number | undefined;
}

/** The results of comparing this member's data with that of the others. */
export interface DataCheckCounters {
  /** The number of times that this member's data was found to be wrong. */
  readonly differences: number;
  /** The number of data slices that matched the majority's. */
  readonly matches: number;
  /** The duration of the last full scan in ms. Known only on the leader. */
  readonly fullScanMs: number | undefined;
}

/** Monitoring and administration of the Raft group. */
export interface GroupView {
  /** The leader's member name in the group. Undefined if no leader is known. */
  readonly leader: string | undefined;
  /** Whether this member is the leader. */
  readonly leads: boolean;
  /**
   * The reason for a lasting outage. Undefined if the group is available or about to elect a
   * leader.
   */
  readonly outageReason: string | undefined;
  /** Each of these is called periodically during an outage. */
  readonly outageListeners: Set<() => void>;
  /** Calls `listener` when the leader changes or is lost. Returns a function that unsubscribes. */
  onLeader(listener: () => void): () => void;
  readonly status: GroupStatus | undefined;
  readonly unavailableReason: string | undefined;
  readonly isReady: boolean;
  readonly hasFailed?: boolean;
  /** Statistics of this member's log. Undefined if it has no log yet. */
  readonly log: LogCounters | undefined;
  /** The number of snapshots that this member has copied from other members. */
  readonly takenStates: number;
  /** Undefined until the group has been founded. */
  readonly checks: DataCheckCounters | undefined;
  /** The time by which keys expire, in ms since the epoch. Undefined until it is known. */
  readonly time?: number | undefined;
  /** Undefined until a leader has compared the time with the clocks. */
  readonly timeOffset?: TimeOffset | undefined;
  readonly logVersion?: LogVersionState;
  /** See DescribedGroup.restartedEmptyAt. */
  readonly restartedEmptyAt?: number | undefined;
  /** `reason` is logged if the leader changes. By default, it names an operator. */
  manage(
    action: "add" | "remove" | "lead",
    member: string,
    reason?: string,
    timeoutMs?: number,
  ): Promise<void>;
  /** Gives up the leadership. Returns undefined if this member has none, or has no successor. */
  stepDown(request: StepDownRequest): Promise<StepDownResult> | undefined;
  recover(): void;
}

export interface AgreedDatabases {
  readonly group: GroupView;
  /** Returns true if the database is strict. */
  covers(database: number): boolean;
}
