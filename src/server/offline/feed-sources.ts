/** The work that all prefix feeds of a node share: decoding changes, and scanning databases. */
import type { Keyspace } from "../../engine/keyspace.ts";
import { FRAME, frameHead } from "../../link/frame.ts";
import { isChange, keyTextOf } from "../../store/changes/change.ts";
import { type FollowedKeys, Followers } from "../../store/changes/followers.ts";
import { patchOfFrame } from "../../store/changes/key-patch.ts";
import type { ChangeObserver, ChangeStreams } from "../../store/changes/streams.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Slicer } from "../../store/slices/slicer.ts";
import { type Comparison, SharedScan } from "./catch-up.ts";
import { RecentKeys } from "./recent-keys.ts";

export type FedKeyspace = Pick<Keyspace, "changes" | "store" | "group" | "machine">;

/** Receives changes while the kernel reports them, so it must neither call the kernel nor leave. */
export interface KeyFollower {
  /** `patch` has the changed elements, if the change is to a large collection. */
  changed(name: string, patch: Uint8Array | undefined): void;
  interrupted(reason: "flushed" | "gap"): void;
}

export class FeedSources {
  /** Rises whenever a followed table may have changed. It orders the states of a standalone node. */
  version = 0;
  readonly #slicer: Slicer;
  readonly #routers = new Map<ChangeStreams, ChangeRouter>();
  readonly #scans = new Set<SharedScan>();

  constructor(slicer: Slicer) {
    this.#slicer = slicer;
  }

  /**
   * Passes the changes under some prefixes to `follower`, until the returned function is called. No
   * prefix may start with another. Throws OutOfMemory.
   */
  follow({ changes }: FedKeyspace, keys: FollowedKeys, follower: KeyFollower): () => void {
    const router = this.#routers.get(changes) ?? new ChangeRouter(changes, this);
    this.#routers.set(changes, router);
    router.all.add(follower);
    router.followers.add(follower, keys);
    return () => {
      router.all.delete(follower);
      router.followers.remove(follower, keys);
      // The changes of a database without followers are not decoded.
      if (!router.followers.hasAny(keys.database)) router.recent.clear();
      if (router.all.size !== 0) return;
      this.#routers.delete(changes);
      router.leave();
    };
  }

  /** Returns the keys that the feeds of a keyspace share. Undefined if it has only one feed. */
  recentKeys({ changes }: FedKeyspace): RecentKeys | undefined {
    const router = this.#routers.get(changes);
    return router !== undefined && router.all.size > 1 ? router.recent : undefined;
  }

  /** Adds a comparison to the running scan of its database, or starts a scan. */
  compare(keyspace: FedKeyspace, store: EmbeddedStore, comparison: Comparison): void {
    const { database } = comparison.keys;
    for (const scan of this.#scans) {
      if (scan.store !== store || scan.database !== database || scan.isOver) continue;
      scan.add(comparison);
      return;
    }
    const scan = new SharedScan(store, database);
    scan.add(comparison);
    this.#scans.add(scan);
    void scan
      .run(this.#slicer, () => whileUnsettled(keyspace, store))
      .finally(() => this.#scans.delete(scan));
  }
}

/**
 * Returns undefined if the table may be read. While a script or a Raft entry is half done, returns
 * a promise after which the caller must ask again.
 */
export function whileUnsettled(
  keyspace: FedKeyspace,
  store: EmbeddedStore,
): Promise<void> | undefined {
  const { machine } = keyspace;
  if (keyspace.store !== store) return undefined;
  if (machine?.isSettled === false) return machine.nextChance();
  return store.changes.isHeld ? store.changes.released() : undefined;
}

/** Decodes each change of a keyspace once, and passes it to the followers of its key. */
class ChangeRouter implements ChangeObserver {
  readonly all = new Set<KeyFollower>();
  readonly followers = new Followers<KeyFollower>();
  readonly recent = new RecentKeys();
  readonly leave: () => void;
  readonly #counter: { version: number };

  constructor(changes: ChangeStreams, counter: { version: number }) {
    this.#counter = counter;
    this.leave = changes.observe(this);
    // The changes so far were not observed.
    counter.version++;
  }

  changed(frames: Uint8Array): void {
    this.#counter.version++;
    for (let at = 0; at < frames.length;) {
      const start = at;
      const { length, type, database } = frameHead(frames, at);
      at += length;
      if (!isChange(frames, start)) continue;
      if (type === FRAME.floor) {
        this.recent.clear();
        const flushed = this.followers.find(frames.subarray(start, at));
        for (const follower of flushed) follower.interrupted("flushed");
      } else if (this.followers.hasAny(database)) {
        const name = keyTextOf(frames, start);
        this.recent.forget(database, name);
        const followers = this.followers.ofKey(database, name);
        if (followers.length === 0) continue;
        const patch = patchOfFrame(frames.subarray(start, at));
        for (const follower of followers) follower.changed(name, patch);
      }
    }
  }

  missed(): void {
    this.#counter.version++;
    this.recent.clear();
    for (const follower of this.all) follower.interrupted("gap");
  }
}
