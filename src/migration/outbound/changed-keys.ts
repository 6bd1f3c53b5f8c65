// The keys of one database that may differ between the source and the target of an outbound
// migration. Names have one character for each byte.

import { fromLatin1 } from "../../base/latin1.ts";
import { performance } from "../../runtime/node/real-time.ts";
import { Journals } from "./patches/journals.ts";

/** A large key is read whole again only after this many times the duration of its last copy. */
const REST_FACTOR = 10;
const MIN_REST_MS = 1000;

/** The position of a scan. The target has a cursor for each of its nodes, one after the other. */
export interface Scan {
  readonly side: "source" | "target";
  readonly node: number;
  readonly cursor: string;
}

export interface LargeCopy {
  readonly database: number;
  readonly key: Uint8Array;
  readonly costMs: number;
}

export class ChangedKeys {
  readonly database: number;
  /** The scans that have not finished. Their keys are changed too. */
  scans: Scan[] = [];
  /** Counts the changes that expiry cannot explain. */
  writes = 0;
  /** The hashes that had fields with an expiry when they were copied. */
  readonly expiringHashes = new Set<string>();
  readonly journals = new Journals();
  readonly #names = new Set<string>();
  readonly #large = new Map<string, { readonly costMs: number; readonly dueAt: number }>();

  /** The source has to be scanned, and the target is empty. */
  constructor(database: number) {
    this.database = database;
    this.scans.push({ side: "source", node: 0, cursor: "0" });
  }

  get size(): number {
    return this.#names.size;
  }

  /** The large keys that must be read whole again, with the durations of their last copies. */
  get largeCopies(): LargeCopy[] {
    return [...this.#large]
      .filter(([name]) => this.#names.has(name) && !this.journals.hasQuickPatch(name))
      .map(([name, { costMs }]) => ({ database: this.database, key: fromLatin1(name), costMs }));
  }

  add(name: string): void {
    this.#names.add(name);
  }

  /** Notes an event of the change stream. */
  noteChange(name: string, hasExpired: boolean): void {
    this.#names.add(name);
    if (!hasExpired && !this.expiringHashes.has(name)) this.writes++;
  }

  /** Schedules a whole copy of each key that has been patched. */
  distrustPatches(): void {
    for (const name of this.journals.patchedNames) this.#names.add(name);
    this.journals.clear();
  }

  /** Notes that any key may differ. */
  noteGap(): void {
    this.writes++;
    this.journals.clear();
    this.scans = (["source", "target"] as const).map((side) => ({ side, node: 0, cursor: "0" }));
  }

  /** Notes how long the copy of a large key took, or without `costMs` that the key is small or gone. */
  noteCopy(name: string, costMs?: number): void {
    if (costMs === undefined) this.#large.delete(name);
    else {
      const dueAt = performance.now() + Math.max(MIN_REST_MS, REST_FACTOR * costMs);
      this.#large.set(name, { costMs, dueAt });
    }
  }

  /**
   * Removes and returns the keys to copy now. A key must be read only after its removal, so that a
   * later change adds it again.
   */
  take(includesLarge: boolean): string[] {
    const now = performance.now();
    const isDue = (name: string) =>
      (this.#large.get(name)?.dueAt ?? 0) <= now || this.journals.hasQuickPatch(name);
    const names = includesLarge ? [...this.#names] : [...this.#names].filter(isDue);
    for (const name of names) this.#names.delete(name);
    return names;
  }
}
