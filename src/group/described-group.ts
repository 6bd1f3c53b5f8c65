/** The group of strict databases as JSON, for operators: a part of the page /ring, which `ringlet status` prints. */
import type { GroupRole } from "./status.ts";

export interface DescribedGroup {
  /** All strict databases share the group 0. */
  readonly group: number;
  /** "all", or their numbers. */
  readonly databases: string;
  /** Places, as the members below have them; null: nobody leads. */
  readonly leader: string | null;
  readonly self: string;
  readonly term: number;
  /** Why nothing is agreed on; empty: nothing hinders it. */
  readonly waits: string;
  readonly members: readonly DescribedGroupMember[];
  readonly voters: number;
  readonly votersPresent: number;
  readonly votersNeeded: number;
  /** Entries of the log that are known to be agreed on, and those that this member has run. */
  readonly committed: number;
  readonly applied: number;
  /** What lies in the log of this member. */
  readonly logEntries: number;
  readonly logBytes: number;
  /** When the log was shortened last, because the state stands for its beginning, in ms since the epoch; null: never. */
  readonly snapshotAt: number | null;
  /** States that this member has copied from others. */
  readonly copiedStates: number;
  /** How often the data of this member was found to differ from that of the others. */
  readonly differences: number;
  /** Slices of its data that were found equal to the majority's. */
  readonly matchedSlices: number;
  /** How long the last full comparison took, in ms; null unless this member leads and has made one. */
  readonly fullScanMs: number | null;
  /** How old reads may be that this member answers by itself; null: nobody knows. */
  readonly staleMs: number | null;
}

export interface DescribedGroupMember {
  readonly place: string;
  /** Where other members reach it; null: it is not known. */
  readonly address: string | null;
  readonly role: GroupRole;
  /** Entries that it lacks, and for how long it has lacked any, in s; null: unknown. Only the leader knows, and the entries only after the member has answered it. */
  readonly lacks: number | null;
  readonly lagSeconds: number | null;
}
