/** The members that agree on strict databases, as operators and clients of clusters see them. */
import type { GroupStatus } from "../group/status.ts";

/** A log, and when it was shortened last because the state stands for its beginning. */
export interface LogCounters {
  readonly entries: number;
  readonly bytes: number;
  /** So many ms ago; undefined: never. */
  readonly shortenedMs: number | undefined;
}

/** The results of comparing this member's data with that of the others. */
export interface DataCheckCounters {
  /** How often the data of this member was found wrong. */
  readonly differences: number;
  /** Slices of the data that were found equal to the majority's. */
  readonly matches: number;
  /** How long the last full scan took, in ms. Only the leader knows. */
  readonly fullScanMs: number | undefined;
}

/** The group of members that agrees on them, for operators. */
export interface GroupView {
  /** Who leads, as groups name members; undefined: nobody is known to. */
  readonly leader: string | undefined;
  /** Whether this member does. */
  readonly leads: boolean;
  /** Why nothing can be done for a while; undefined: it can, or somebody will lead in a moment. */
  readonly outageReason: string | undefined;
  /** Calls `listener` when somebody else leads than before, or nobody; returns what ends that. */
  onLeader(listener: () => void): () => void;
  readonly status: GroupStatus | undefined;
  readonly unavailableReason: string | undefined;
  readonly isReady: boolean;
  /** What lies in the log of this member; undefined: it has none yet. */
  readonly log: LogCounters | undefined;
  /** States that it has copied from others. */
  readonly takenStates: number;
  /** Undefined: the group has not begun. */
  readonly checks: DataCheckCounters | undefined;
  manage(action: "add" | "remove" | "lead", member: string): Promise<void>;
  recover(): void;
}

export interface AgreedDatabases {
  readonly group: GroupView;
  /** Whether a database is one of them. */
  covers(database: number): boolean;
}
