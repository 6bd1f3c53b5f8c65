/**
 * Monitoring types for hinted handoff. A hint is a write that a node stores for an unreachable
 * member and delivers later.
 */

/**
 * The reasons for dropping a hint:
 * - "full": a byte limit was reached.
 * - "expired": the member was down for too long.
 * - "forgotten": the member lost its data and will copy everything.
 * - "disk": the hint could not be written to disk, or was damaged.
 * - "left": the member has left the cluster.
 */
export const HINT_DROPS = ["full", "expired", "forgotten", "disk", "left"] as const;
export type HintDrop = (typeof HINT_DROPS)[number];

/** The hints that are queued for one member. */
export interface WaitingHints {
  readonly hints: number;
  readonly bytes: number;
  /**
   * When the oldest hint was written, in ms since the Unix epoch. Undefined if there are no hints.
   */
  readonly since: number | undefined;
  /** True if there is no space for more hints. The member will copy the remaining writes. */
  readonly isFull: boolean;
}

/** Hint counters since the node started. */
export interface HintCounts {
  /** The number of hints stored. `delivered` counts the hints that members have acknowledged. */
  readonly kept: number;
  readonly delivered: number;
  readonly dropped: Readonly<Record<HintDrop, number>>;
}

export interface HintsView {
  readonly counts: HintCounts;
  /** Returns the hints queued for the member with the given index. */
  waiting(link: number): WaitingHints;
}
