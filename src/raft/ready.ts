/** The work that a Raft member asks its host to do, and the state that the host must persist. */
import type { Entry, Snapshot } from "./entry.ts";
import type { Message } from "./message.ts";
import type { LogIndex, NodeId, Term } from "./position.ts";

/**
 * The state that must survive a restart along with the log. Without it, a member could vote twice
 * in one term.
 */
export interface HardState {
  readonly term: Term;
  readonly vote: NodeId | undefined;
  readonly committed: LogIndex;
}

/**
 * A batch of work for the host, which must do it in this order:
 * 1. Send `messages`.
 * 2. Make `persist` durable.
 * 3. Send `replies`.
 * 4. Install `snapshot`.
 * 5. Apply `committed`.
 * 6. Serve `reads`.
 * 7. Call Raft.advance(). No other Ready is produced before that call.
 */
export interface Ready {
  /** Messages that do not depend on `persist`. A leader may send entries before it stores them. */
  readonly messages: readonly Message[];
  /**
   * State to store atomically and durably before `replies` are sent. Undefined if nothing changed.
   */
  readonly persist: Persist | undefined;
  /** Messages that are valid only once `persist` is durable. */
  readonly replies: readonly Message[];
  /** A snapshot whose data, already on this member, replaces all applied state. */
  readonly snapshot: Snapshot | undefined;
  /** Entries to apply in order, exactly once. */
  readonly committed: readonly Entry[];
  /** Local reads, each of which can be served once its index has been applied. */
  readonly reads: readonly ReadyRead[];
}

export interface Persist {
  readonly state: HardState;
  /** These entries replace the stored log from the index of the first entry onwards. */
  readonly entries: readonly Entry[];
  /** If set, the stored log is discarded and restarts after this snapshot. */
  readonly snapshot: Snapshot | undefined;
  /** Whether only the commit index has changed, which is safe to lose. */
  readonly isOptional: boolean;
}

export interface ReadyRead {
  /** The ID that was passed to readIndex(). */
  readonly id: number;
  readonly index: LogIndex;
}

/** Returns the changes to persist on top of `persisted`, or undefined if there are none. */
export function persistOf(
  persisted: HardState,
  { state, entries, snapshot }: Omit<Persist, "isOptional">,
): Persist | undefined {
  const isSame =
    entries.length === 0 &&
    snapshot === undefined &&
    state.term === persisted.term &&
    state.vote === persisted.vote;
  if (isSame && state.committed === persisted.committed) return undefined;
  return { state, entries, snapshot, isOptional: isSame };
}
