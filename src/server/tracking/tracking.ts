// Client-side caching: the table of the keys and prefixes that this node's clients have cached. As
// in Redis, a key name stands for that key in every database that the client may use.

import type { Settings } from "../../base/settings/settings.ts";
import type { ReplicaReports } from "../../ring/changes/replica-reports.ts";
import type { Visibility } from "../../ring/changes/visibility.ts";
import { ChangedKeys, type ChangedKeysHost, type ChangeListener } from "./changed-keys.ts";
import type { Invalidations } from "./invalidations.ts";

/** The table may take this share of --in-flight-budget, which bounds long keys and many clients. */
const BUDGET_SHARE = 1 / 2;
/** The estimated memory of a key apart from its name, and of each client that has cached it. */
const KEY_BYTES = 300;
const ITEM_BYTES = 80;
/**
 * A full table shrinks to this share of its limits. Keys are removed in batches, because finding
 * the oldest key of a Map skips all entries that were deleted before it.
 */
const TRIMMED_SHARE = 0.999;

/**
 * A ring member follows the other members for this many ticks after its last tracking client has
 * left. The next client then starts at once, and gets no late reports of earlier writes.
 */
const LINGER_TICKS = 10;

export interface TrackingHost extends ChangedKeysHost {
  readonly settings: Settings;
}

/** A client that has turned tracking on. The table maintains its `keys` and `prefixes`. */
interface Tracker {
  readonly options: { readonly mode: string; readonly noLoop: boolean };
  /** The visibility that a change in a ring needs so that the client's reads cannot miss it. */
  readonly needed: Visibility;
  readonly keys: Set<string>;
  readonly prefixes: Set<string>;
  /** The estimated memory of `prefixes`. */
  prefixBytes: number;
  readonly pending: Invalidations;
  /** Returns true if the client may learn of a change of a key, or of a flush, in a database. */
  maySee(key: string | undefined, database: number): boolean;
}

export class Tracking implements ChangeListener {
  readonly #host: TrackingHost;
  readonly #trackers = new Set<Tracker>();
  /** The clients that have read each key, with the oldest key first. */
  readonly #keys = new Map<string, Set<Tracker>>();
  readonly #prefixes = new Map<string, Set<Tracker>>();
  #items = 0;
  /** The estimated memory of the table of keys. */
  bytes = 0;
  /** Undefined while no client uses tracking. */
  #changes: ChangedKeys | undefined;
  #idleTicks = 0;
  /** The client whose command has caused the changes that are being reported. */
  #writer: Tracker | undefined;

  constructor(host: TrackingHost) {
    this.#host = host;
    host.settings.onChange("trackingMaxKeys", () => this.#trim());
    host.settings.onChange("inFlightBudgetBytes", () => this.#trim());
  }

  get counts() {
    const [clients, keys, prefixes] = [this.#trackers.size, this.#keys.size, this.#prefixes.size];
    return { clients, keys, prefixes, items: this.#items };
  }

  /** Resolves when changes at other members are reported. Undefined if there are none. */
  get started(): Promise<void> | undefined {
    return this.#changes?.started;
  }

  /** Undefined unless this node is a ring member with tracking clients. */
  get reports(): ReplicaReports | undefined {
    return this.#changes?.reports;
  }

  /** Throws OutOfMemory. */
  add(tracker: Tracker): void {
    this.#changes ??= new ChangedKeys(this.#host, this);
    // Earlier changes do not concern this client.
    this.catchUp();
    this.#trackers.add(tracker);
  }

  remove(tracker: Tracker): void {
    if (!this.#trackers.delete(tracker)) return;
    for (const key of tracker.keys) this.#forget(tracker, key);
    for (const prefix of tracker.prefixes) {
      const trackers = this.#prefixes.get(prefix)!;
      trackers.delete(tracker);
      if (trackers.size === 0) this.#prefixes.delete(prefix);
    }
    this.#idleTicks = 0;
    if (this.#trackers.size === 0 && this.reports === undefined) this.#stop();
  }

  /** Follows the databases in their new keyspaces, after a database has become strict. */
  keyspacesChanged(): void {
    if (this.#changes === undefined) return;
    const before = this.#changes;
    this.#changes = new ChangedKeys(this.#host, this);
    before.stop();
    this.allChanged();
  }

  addPrefix(tracker: Tracker, prefix: string): void {
    if (!tracker.prefixes.has(prefix)) tracker.prefixBytes += KEY_BYTES + prefix.length;
    tracker.prefixes.add(prefix);
    this.#prefixes.set(prefix, (this.#prefixes.get(prefix) ?? new Set()).add(tracker));
  }

  /** Records that a client is about to read a key. */
  addKey(tracker: Tracker, key: string): void {
    this.reports?.beforeRead(key, tracker.needed);
    // A transaction or a slow script can go on after its client has stopped tracking.
    if (tracker.keys.has(key) || !this.#trackers.has(tracker)) return;
    let trackers = this.#keys.get(key);
    if (trackers === undefined) {
      trackers = new Set();
      this.#keys.set(key, trackers);
      this.bytes += KEY_BYTES + key.length;
    }
    trackers.add(tracker);
    tracker.keys.add(key);
    this.#items++;
    this.bytes += ITEM_BYTES + key.length;
    this.#trim();
  }

  /** Processes this node's pending changes. `writer` is the client that has made all of them. */
  catchUp(writer?: Tracker): void {
    this.#writer = writer;
    this.#changes?.catchUp();
    this.#writer = undefined;
  }

  tick(): void {
    this.#changes?.tick();
    if (this.#trackers.size === 0 && ++this.#idleTicks > LINGER_TICKS) this.#stop();
  }

  changed(key: string, byCommand: boolean, database: number): void {
    const silent = byCommand && this.#writer?.options.noLoop === true ? this.#writer : undefined;
    this.#invalidate(key, database, silent);
    if (this.#prefixes.size !== 0) this.#broadcast(key, (tracker) => tracker !== silent, database);
  }

  allChanged(database?: number): void {
    this.invalidateReads(undefined, database);
    this.#broadcast(undefined, () => true, database);
  }

  invalidateReads(key: string | undefined, database?: number): void {
    if (key !== undefined) {
      this.#invalidate(key, database);
      return;
    }
    const all = [...this.#trackers];
    const concerned = all.filter((one) => database === undefined || one.maySee(key, database));
    for (const tracker of concerned) {
      if (concerned.length === all.length) tracker.keys.clear();
      else for (const name of tracker.keys) this.#forget(tracker, name);
      if (tracker.options.mode !== "bcast") tracker.pending.addAll();
    }
    if (concerned.length !== all.length) return;
    this.#keys.clear();
    this.#items = 0;
    this.bytes = 0;
  }

  broadcast(
    key: string | undefined,
    isDue: (needed: Visibility) => boolean,
    database: number,
  ): void {
    this.#broadcast(key, ({ needed }) => isDue(needed), database);
  }

  /** Invalidates a key for a client that has written it, if its replicas have not reported it. */
  invalidateFor(tracker: Tracker, key: string): void {
    if (tracker.keys.has(key)) this.#invalidate(key);
    this.#broadcast(key, (other) => other === tracker);
  }

  /** Notifies the chosen BCAST clients of a change of a key, or of all keys. */
  #broadcast(
    key: string | undefined,
    isChosen: (tracker: Tracker) => boolean,
    database?: number,
  ): void {
    for (const [prefix, trackers] of this.#prefixes) {
      if (key?.startsWith(prefix) === false) continue;
      for (const tracker of trackers) {
        if (!isChosen(tracker)) continue;
        if (database !== undefined && !tracker.maySee(key, database)) continue;
        if (key === undefined) tracker.pending.addAll();
        else tracker.pending.add(key, prefix);
      }
    }
  }

  #stop(): void {
    this.#changes?.stop();
    this.#changes = undefined;
  }

  /** Removes a key from the table, and notifies the clients that have read it. */
  #invalidate(key: string, database?: number, silent?: Tracker): void {
    const trackers = this.#keys.get(key);
    if (trackers === undefined) return;
    for (const tracker of trackers) {
      if (database !== undefined && !tracker.maySee(key, database)) continue;
      this.#forget(tracker, key);
      if (tracker !== silent) tracker.pending.add(key);
    }
  }

  #forget(tracker: Tracker, key: string): void {
    const trackers = this.#keys.get(key)!;
    trackers.delete(tracker);
    tracker.keys.delete(key);
    this.#items--;
    this.bytes -= ITEM_BYTES + key.length;
    if (trackers.size !== 0) return;
    this.#keys.delete(key);
    this.bytes -= KEY_BYTES + key.length;
  }

  /** Invalidates the oldest keys if the table exceeds a limit. */
  #trim(): void {
    const maxKeys = this.#host.settings.get("trackingMaxKeys") || Number.POSITIVE_INFINITY;
    const maxBytes = this.#host.settings.get("inFlightBudgetBytes") * BUDGET_SHARE;
    const fits = (share: number) =>
      this.#keys.size <= Math.ceil(share * maxKeys) && this.bytes <= share * maxBytes;
    if (fits(1)) return;
    for (const key of this.#keys.keys()) {
      if (fits(TRIMMED_SHARE)) return;
      this.#invalidate(key);
    }
  }
}
