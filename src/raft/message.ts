/** The messages that Raft members exchange. Messages may be lost, duplicated and reordered. */
import type { Entry, Snapshot } from "./entry.ts";
import type { LogIndex, NodeId, Position, Term } from "./position.ts";

export type Message = {
  readonly from: NodeId;
  readonly to: NodeId;
  /**
   * The sender's term. Pre-vote requests and grants carry the term that the candidate would have.
   */
  readonly term: Term;
} & MessageBody;

export type MessageBody =
  /**
   * AppendEntries, with the entries that follow `previous`. Without entries it is a probe or
   * announces the commit index. `durable` is the index up to which the leader's log is durable,
   * or COMMIT_NOTICE.
   */
  | {
      readonly type: "append";
      readonly previous: Position;
      readonly entries: readonly Entry[];
      readonly committed: LogIndex;
      readonly durable: LogIndex;
    }
  /** Accepts an append. The sender's log matches the leader's up to `matches`. */
  | { readonly type: "appended"; readonly matches: LogIndex }
  /** Rejects an append because `previous` does not match. The logs match up to `hint` at best. */
  | { readonly type: "mismatch"; readonly previous: LogIndex; readonly hint: Position }
  /**
   * `committed` is the commit index, capped at the last index that the receiver is known to hold.
   * `round` identifies the reads that the response confirms.
   */
  | { readonly type: "heartbeat"; readonly committed: LogIndex; readonly round: number }
  | { readonly type: "alive"; readonly round: number }
  /**
   * Offers a snapshot because the entries that the receiver needs are compacted. The host passes
   * this message to Raft only after the snapshot's data has arrived.
   */
  | { readonly type: "snapshot"; readonly snapshot: Snapshot }
  /**
   * RequestVote. `isForced` marks a leadership transfer, so voters do not protect the current
   * leader.
   */
  | {
      readonly type: "ask-vote";
      readonly isPre: boolean;
      readonly last: Position;
      readonly isForced: boolean;
      /** Raft ignores this. The sender reaches all members, and too few of them are voters. */
      readonly lacksVoters?: boolean;
    }
  | { readonly type: "vote"; readonly isPre: boolean; readonly isGranted: boolean }
  /** TimeoutNow: asks the receiver to start an election immediately. */
  | { readonly type: "take-over" }
  /** Asks the leader for a read index. `id` is the sender's identifier for the read. */
  | { readonly type: "ask-read"; readonly id: number }
  | { readonly type: "read"; readonly id: number; readonly index: LogIndex };

/**
 * The value of `durable` in an append that only announces the commit index, and needs no
 * acknowledgement. Only groups with leases send it, because their followers do not use `durable`.
 */
export const COMMIT_NOTICE: LogIndex = 0;

/** Returns true for the messages that only the leader of a term sends to replicate its log. */
export function isOfLeader({ type }: MessageBody): boolean {
  return type === "append" || type === "heartbeat" || type === "snapshot";
}

/**
 * Builds a message from its body and header. The frequent types are built field by field, because
 * an object spread would be most of their cost.
 */
export function addressed(body: MessageBody, from: NodeId, to: NodeId, term: Term): Message {
  const { type } = body;
  switch (type) {
    case "append": {
      const { previous, entries, committed, durable } = body;
      return { type, from, to, term, previous, entries, committed, durable };
    }
    case "appended":
      return { type, from, to, term, matches: body.matches };
    case "heartbeat":
      return { type, from, to, term, committed: body.committed, round: body.round };
    case "alive":
      return { type, from, to, term, round: body.round };
    case "ask-read":
      return { type, from, to, term, id: body.id };
    case "read":
      return { type, from, to, term, id: body.id, index: body.index };
    default:
      return { ...body, from, to, term };
  }
}
