/**
 * Positions in the Raft log. Terms and indexes are safe integers with distinct types, so that they
 * cannot be mixed up.
 */

/** A Raft term. Each term has at most one leader. */
export type Term = number & { readonly unit?: "term" };
/** The index of a log entry, starting at 1. */
export type LogIndex = number & { readonly unit?: "index" };
/** The ID of a member. A node that has lost its log never reuses its old ID. */
export type NodeId = string;

/** Identifies an entry. Logs that share a position are identical up to that position. */
export interface Position {
  readonly index: LogIndex;
  readonly term: Term;
}

/** The position before the first entry. */
export const START: Position = { index: 0, term: 0 };

/**
 * Returns true if a log that ends at `a` is at least as up to date as a log that ends at `b` (Raft
 * paper, 5.4.1).
 */
export function isAtLeast(a: Position, b: Position): boolean {
  return a.term === b.term ? a.index >= b.index : a.term > b.term;
}
