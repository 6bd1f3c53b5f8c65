// The types of the entries of host runs, and the interface through which they are sent.

import type { Member } from "../../../cluster/placement/member.ts";
import type { ReplicaSet } from "../../../cluster/placement/topology.ts";
import type { ConsistencyLevel } from "../../../cluster/quorum/levels.ts";
import type { Origin } from "../../../engine/origin.ts";
import type { QueuedCommand, WatchedKey } from "../../../engine/transaction.ts";

/** The client state that affects an entry. */
export interface EntryOptions {
  readonly database: number;
  readonly protocol: 2 | 3;
  readonly noTouch: boolean;
  /** The encoded permissions of a restricted client, for the commands that its scripts call. */
  readonly permissions?: string | undefined;
}

export type HostEntry = { readonly options: EntryOptions } & (
  | { readonly kind: "command"; readonly args: readonly Uint8Array[] }
  | {
      readonly kind: "transaction";
      readonly watched: readonly WatchedKey[];
      readonly commands: readonly QueuedCommand[];
    }
  | { readonly kind: "versions"; readonly keys: readonly Uint8Array[] }
);

/** An entry with the keys that the look before its batch must compare. */
export interface KeyedEntry {
  /** Set if the entry may be dropped when its client is gone. */
  readonly origin?: Origin | undefined;
  readonly entry: HostEntry;
  readonly keys: readonly { readonly database: number; readonly key: Uint8Array }[];
}

/** Where entries are sent. */
export interface EntryRoute {
  readonly set: ReplicaSet;
  readonly level: ConsistencyLevel;
  readonly writes: boolean;
  /**
   * The member that must run a read if it can, because it has issued the cursor, or because this
   * node has no Lua for the script.
   */
  readonly reader?: Member | undefined;
}

export interface RoutedEntry extends KeyedEntry, EntryRoute {
  /** The size of its arguments. */
  readonly bytes: number;
  readonly splittable?: Splittable | undefined;
}

/** Splits a command such as MGET again if a membership change divides its keys before it has run. */
export interface Splittable {
  /** When the command times out, in ms of Runtime.monotonic(). */
  readonly deadline: number;
  /** Adds the parts and returns their merged reply. Returns undefined if the keys have one set. */
  split(add: (part: RoutedEntry) => Promise<Uint8Array>): Promise<Uint8Array> | undefined;
  /**
   * Returns a promise of the next attempt if `error` means that the replica has learned of such a
   * change before this node.
   */
  pauseAfter(error: unknown): Promise<void> | undefined;
}

/** The replies to the entries that ran. `isNextAlone` is true if the replica refused the next one. */
export interface EntryReplies {
  readonly replies: readonly Uint8Array[];
  readonly isNextAlone: boolean;
  /** If the first entry was refused, the deadline that it keeps, in ms of Runtime.monotonic(). */
  readonly keptDeadline?: number | undefined;
}

export interface EntrySender {
  /** Returns the set by which the batches for an entry's replicas are collected. */
  groupOf(entry: RoutedEntry): ReplicaSet;
  /**
   * Forwards a host run, with `isAlone` in a batch of its own. Rejects with RingletError if its batch
   * fails. `deadline` replaces the timeout of a batch of its own.
   */
  addEntries(
    route: EntryRoute,
    entries: readonly KeyedEntry[],
    isAlone: boolean,
    deadline?: number,
  ): Promise<EntryReplies>;
}
