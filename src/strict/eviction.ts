/**
 * What `--maxmemory-policy` says, for strict databases: the leader chooses keys, and has the log delete them, so that all members keep the same. It begins a
 * little below the limit, since it takes a moment.
 */
import type { Settings } from "../base/settings/settings.ts";
import { encodeRequest } from "../engine/kernel-driver.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { type MaxMemoryPolicy, POLICIES, RECORD } from "../store/kernel/kernel.ts";
import { flagsOf } from "../store/records.ts";
import type { Proposal } from "./entry.ts";

export interface EvictionParts {
  readonly settings: Settings;
  readonly member: { readonly leads: boolean };
  readonly store: () => EmbeddedStore | undefined;
  /** Has the log run a unit. */
  order(proposal: Proposal): Promise<unknown>;
}

/** Share of the limit from which on keys are deleted. */
const FULL = 0.95;
/** Keys that are chosen at once beside those for what clients have written meanwhile: so eviction gains on them, and holds nobody up for long. */
const MORE_KEYS = 1000;
/** Keys that are chosen at once in all. */
const MAX_KEYS = 100_000;
const DELETE = new TextEncoder().encode("DEL");
const EVICTION: Omit<Proposal, "database" | "bytes"> = {
  protocol: 2,
  noTouch: true,
  isRead: false,
  isTransaction: false,
  isEviction: true,
};

/** Whether a policy finds keys to evict in a table. */
export function mayEvict({ databases }: EmbeddedStore, policy: MaxMemoryPolicy): boolean {
  if (policy === "noeviction") return false;
  const isVolatile = policy.startsWith("volatile");
  return databases.some((database) => (isVolatile ? database.volatileSize : database.size) !== 0);
}

/** Bytes that the data takes. What was flushed counts until it is freed, which is done now as far as the data is over `limit`. */
export function usedAfterFreeing(store: EmbeddedStore, limit: number): number {
  for (let isMore = true; ; isMore = store.free()) {
    const used = store.counter("usedBytes");
    if (used <= limit || !isMore) return used;
  }
}

export class Eviction {
  readonly #parts: EvictionParts;
  #isDeleting = false;
  /** What the data would take by now if nothing had been written since keys were chosen last, in bytes. */
  #leftBytes = Number.POSITIVE_INFINITY;
  /** The setting, which is needed after every entry. */
  #maxBytes: number;

  constructor(parts: EvictionParts) {
    this.#parts = parts;
    this.#maxBytes = parts.settings.get("maxMemoryBytes");
    parts.settings.onChange("maxMemoryBytes", (bytes) => {
      this.#maxBytes = bytes;
    });
  }

  /** To be called when entries were applied, and several times a second. */
  readonly look = (): void => {
    const { settings, member } = this.#parts;
    const limit = this.#maxBytes * FULL;
    if (this.#isDeleting) return;
    const store = limit !== 0 && member.leads ? this.#parts.store() : undefined;
    const isFull = store !== undefined && usedAfterFreeing(store, limit) > limit;
    const policy = isFull ? settings.get("maxMemoryPolicy") : "noeviction";
    if (isFull && mayEvict(store, policy)) void this.#delete(this.#choose(store, policy, limit));
    else this.#leftBytes = Number.POSITIVE_INFINITY;
  };

  /** Keys by their databases. */
  #choose(store: EmbeddedStore, policy: MaxMemoryPolicy, limit: number): Map<number, Uint8Array[]> {
    const byDatabase = new Map<number, Uint8Array[]>();
    const chosen = new Set<number>();
    let left = store.counter("usedBytes");
    for (let count = 0, more = 0; left > limit && count < MAX_KEYS && more < MORE_KEYS; count++) {
      if (left <= this.#leftBytes) more++;
      const entry = store.types!.leastLikedRecord(POLICIES[policy]) >>> 0;
      if (chosen.has(entry)) continue;
      chosen.add(entry);
      const database = store.databases[flagsOf(store, entry) & RECORD.database]!;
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
    // What the log has not taken is tried again with the next tick.
    if (outcomes.every(({ status }) => status === "fulfilled")) this.look();
  }
}
