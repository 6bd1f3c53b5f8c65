/**
 * Implements --maxmemory-policy for strict databases. The leader chooses the keys and deletes them
 * through the Raft log, so that all members evict the same keys. Eviction starts below --maxmemory and
 * the memory ceiling (store/capacity.ts), because the deletions take time to commit.
 */
import type { Settings } from "../../base/settings/settings.ts";
import { encodeRequest } from "../../engine/kernel-driver.ts";
import { capacityOf } from "../../store/capacity.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { mayEvict } from "../../store/fullness.ts";
import { type MaxMemoryPolicy, POLICIES } from "../../store/kernel/kernel.ts";
import { databaseOfRecord } from "../../store/records.ts";
import type { Proposal } from "../log/entry.ts";

export interface EvictionParts {
  readonly settings: Settings;
  readonly member: { readonly leads: boolean };
  readonly store: () => EmbeddedStore | undefined;
  /** Runs a proposal through the log. */
  order(proposal: Proposal): Promise<unknown>;
}

/**
 * The number of keys per round beyond those that offset new writes. This lets eviction catch up
 * without blocking clients for long.
 */
const MORE_KEYS = 1000;
/** The maximum number of keys per round. */
const MAX_KEYS = 100_000;
const DELETE = new TextEncoder().encode("DEL");
const EVICTION: Omit<Proposal, "database" | "bytes"> = {
  protocol: 2,
  noTouch: true,
  isRead: false,
  isTransaction: false,
  isEviction: true,
};

/**
 * Returns the bytes used by the data. Flushed data counts until it is freed, so this frees it first
 * for as long as usage exceeds `limit`.
 */
export function usedAfterFreeing(store: EmbeddedStore, limit: number): number {
  for (let isMore = true; ; isMore = store.free()) {
    const used = store.counter("usedBytes");
    if (used <= limit || !isMore) return used;
  }
}

export class Eviction {
  readonly #parts: EvictionParts;
  #isDeleting = false;
  /** The expected memory use after the last round if nothing had been written since, in bytes. */
  #leftBytes = Number.POSITIVE_INFINITY;
  /** A cached copy of the setting, which is read after every entry. */
  #policy: MaxMemoryPolicy;

  constructor(parts: EvictionParts) {
    this.#parts = parts;
    this.#policy = parts.settings.get("maxMemoryPolicy");
    parts.settings.onChange("maxMemoryPolicy", (policy) => {
      this.#policy = policy;
    });
  }

  /**
   * Starts a round of eviction if needed. Call it after applying entries and several times per
   * second.
   */
  readonly look = (): void => {
    const { settings, member } = this.#parts;
    if (this.#isDeleting) return;
    const policy = this.#policy;
    const store = policy !== "noeviction" && member.leads ? this.#parts.store() : undefined;
    const limit = store === undefined ? 0 : capacityOf(store, settings, true).bytes;
    const isFull = store !== undefined && usedAfterFreeing(store, limit) > limit;
    // After a split, the deletion of the other shard's keys is already freeing memory.
    const isNeeded = isFull && store.hidden === undefined && mayEvict(store, policy);
    if (isNeeded) void this.#delete(this.#choose(store, policy, limit));
    else this.#leftBytes = Number.POSITIVE_INFINITY;
  };

  /** Returns the keys to evict, grouped by database. */
  #choose(store: EmbeddedStore, policy: MaxMemoryPolicy, limit: number): Map<number, Uint8Array[]> {
    const byDatabase = new Map<number, Uint8Array[]>();
    const chosen = new Set<number>();
    let left = store.counter("usedBytes");
    for (let count = 0, more = 0; left > limit && count < MAX_KEYS && more < MORE_KEYS; count++) {
      if (left <= this.#leftBytes) more++;
      const entry = store.types.leastLikedRecord(POLICIES[policy]) >>> 0;
      if (chosen.has(entry)) continue;
      chosen.add(entry);
      const database = store.databases[databaseOfRecord(store, entry)]!;
      left -= database.recordBytes(entry) + database.objectBytes(entry);
      const keys = byDatabase.get(database.index) ?? [];
      byDatabase.set(database.index, keys);
      keys.push(database.key(entry));
    }
    this.#leftBytes = left;
    return byDatabase;
  }

  async #delete(byDatabase: ReadonlyMap<number, readonly Uint8Array[]>): Promise<void> {
    this.#isDeleting = true;
    const ordered = [...byDatabase].map(([database, keys]) =>
      this.#parts.order({ ...EVICTION, database, bytes: encodeRequest([DELETE, ...keys]) }),
    );
    const outcomes = await Promise.allSettled(ordered);
    this.#isDeleting = false;
    // Failed deletions are retried on the next tick.
    if (outcomes.every(({ status }) => status === "fulfilled")) this.look();
  }
}
