/**
 * Implements changes(): yields each change of a collection exactly once, starting after a given
 * version. If the history no longer reaches back to that version, or the version belongs to a log
 * that was lost, the consumer receives the whole state instead.
 */

import { hasCode } from "../base/errors.ts";
import type { WaitOptions } from "../group/state/hosted.ts";
import { type Commit, changesAfter, type Version } from "../group/state/version.ts";
import type { LogIndex } from "../raft/position.ts";
import { ClosedError, CollectionError } from "./collection-error.ts";

export type ChangeOrReset<C, S> =
  | { readonly version: Version; readonly change: C }
  /** The whole state at `version`, which replaces all changes up to that version. */
  | { readonly version: Version; readonly change: undefined; readonly state: S };

/** The view of a collection that follow() needs. */
export interface Followed<C, S> {
  /** The log index of the last command that changed the collection. */
  readonly changedAt: LogIndex;
  /** The last log index that this node has applied. */
  readonly version: LogIndex;
  readonly isOnline: boolean;
  /** Returns undefined if the history no longer has all of the changes. */
  changesSince(place: Version): readonly Commit<C>[] | undefined;
  /** Returns true if the change should be yielded. */
  isWanted(change: C): boolean;
  /** Returns a snapshot of the contents that later writes do not affect. */
  freeze(): S;
  until(isMet: () => boolean, options: WaitOptions): Promise<"met" | "closed">;
  catchUp(options: WaitOptions): Promise<void>;
}

/**
 * Parses the `from` option. It also accepts a version that was stored as a string, and null (as 0)
 * for a version that was never stored. Throws COLLECTION_BAD_VERSION if `from` is not a valid version.
 */
export function versionFrom(from: unknown): Version {
  const isText = typeof from === "string" && from.trim() !== "";
  const isStored = isText || from === null || ["number", "bigint"].includes(typeof from);
  const place = isStored ? Number(from) : Number.NaN;
  if (place >= 0 && place < Number.POSITIVE_INFINITY) return place;
  throw new CollectionError(
    "COLLECTION_BAD_VERSION",
    `changes cannot be followed from ${typeof from === "object" ? "an object" : String(from)}: pass a version that the collection has returned, 0 for all changes, or no version for future changes only.`,
    { value: from },
  );
}

/** Yields the changes after `from` until the collection is closed. */
export async function* follow<C, S>(
  followed: Followed<C, S>,
  from: Version,
  options: WaitOptions,
): AsyncGenerator<ChangeOrReset<C, S>, void> {
  let seen = from;
  /**
   * The index of the last entry whose changes were yielded. An older state must come from a
   * different log.
   */
  let yieldedIndex = 0;
  let isKnown = from <= followed.version;
  if (!isKnown) {
    const reached = await reaches(followed, from, options);
    if (reached === "closed") return;
    isKnown = reached === "reached";
  }
  for (;;) {
    const isOfThisLog = isKnown && followed.changedAt >= yieldedIndex;
    const commits = isOfThisLog ? followed.changesSince(seen) : undefined;
    if (commits === undefined) {
      isKnown = true;
      yieldedIndex = followed.changedAt;
      seen = yieldedIndex;
      yield { version: seen, change: undefined, state: followed.freeze() };
      continue;
    }
    yield* changesAfter(seen, commits, followed.isWanted);
    // Advance by whole entries. Their remaining changes were filtered out.
    yieldedIndex = commits.at(-1)?.version ?? yieldedIndex;
    seen = Math.max(seen, yieldedIndex);
    const hasChanges = () => followed.changedAt > seen || followed.changedAt < yieldedIndex;
    if ((await followed.until(hasChanges, options)) === "closed") return;
  }
}

/**
 * Waits until this node reaches the version `place`. Returns "never" if the node has caught up with
 * the leader and the log ends before that version.
 */
async function reaches<C, S>(
  followed: Followed<C, S>,
  place: Version,
  options: WaitOptions,
): Promise<"reached" | "never" | "closed"> {
  while (followed.version < place) {
    try {
      await followed.catchUp(options);
      return followed.version < place ? "never" : "reached";
    } catch (error) {
      if (error instanceof ClosedError) return "closed";
      if (!hasCode(error, "COLLECTION_OFFLINE") && !hasCode(error, "COLLECTION_BUSY")) throw error;
    }
    const isWorthwhile = () => followed.isOnline || followed.version >= place;
    if ((await followed.until(isWorthwhile, options)) === "closed") return "closed";
  }
  return "reached";
}
