/**
 * Finds the keys in which receivers differ from the server, by comparing digests.
 *
 * One scan serves all receivers of a database. It goes round the table, and each receiver takes part
 * for one round from the place at which it has joined. Keys that change meanwhile may be missed, so
 * a receiver must already follow the changes.
 */
import { type FollowedKeys, Followers } from "../../store/changes/followers.ts";
import { digestOf, numberingOf, sizeOf } from "../../store/changes/key-digests.ts";
import { MAX_PAGE_KEYS, SYNC_ERROR } from "../../store/changes/sync-protocol.ts";
import { CommandError } from "../../store/command.ts";
import type { Database, Entry } from "../../store/database.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Slicer } from "../../store/slices/slicer.ts";
import type { Steps } from "../../store/slices/steps.ts";
import { DigestSet } from "./digest-set.ts";

/** The keys that a receiver holds. */
export interface FeedShare {
  readonly database: number;
  /** One character per byte. */
  readonly prefixes: readonly string[];
  /** The limit for the memory of all keys under the prefixes. */
  readonly maxBytes: number;
}

export interface ComparisonParts {
  /** No prefix may start with another. */
  readonly keys: FollowedKeys;
  readonly maxBytes: number;
  readonly digests: Uint8Array;
  /** True if the digests of large lists include the numbers of their elements. */
  readonly takesPatches: boolean;
  /** Called before each slice. False ends the comparison early, and an error rejects it. */
  readonly isWanted: () => boolean;
}

/** The work of one step of the scan, in bytes that are hashed, and what other work counts as. */
const STEP_WORK = 64 * 1024;
const KEY_WORK = 256;
const RECEIVER_WORK = 64;
/** The number of cursor values in one round. */
const ROUND = 2 ** 32;
/** The memory of a reference to a name, and of a name besides its characters. */
const NAME_REFERENCE_BYTES = 8;
const NAME_OVERHEAD_BYTES = 24;

/** One receiver's part in a scan. */
export class Comparison {
  readonly keys: FollowedKeys;
  readonly parts: Omit<ComparisonParts, "digests">;
  readonly digests: DigestSet;
  /** The names of the keys that the receiver lacks or has in another state, and their memory. */
  readonly missing: string[] = [];
  missingBytes = 0;
  /** Resolves when all keys have been compared. Rejects with CommandError TOOLARGE. */
  readonly done: Promise<void>;
  resolve!: () => void;
  reject!: (error: unknown) => void;
  #count = 0;
  #bytes = 0;

  constructor({ digests, ...parts }: ComparisonParts) {
    this.keys = parts.keys;
    this.parts = parts;
    this.digests = new DigestSet(digests);
    this.done = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Counts a key under the prefixes. Returns an error if the keys exceed a limit. */
  count(bytes: number): CommandError | undefined {
    const { maxBytes } = this.parts;
    this.#bytes += bytes;
    if (++this.#count > MAX_PAGE_KEYS) return tooLarge(`${MAX_PAGE_KEYS} keys`);
    return this.#bytes > maxBytes ? tooLarge(`${maxBytes} bytes`) : undefined;
  }
}

export class SharedScan {
  readonly store: EmbeddedStore;
  readonly database: number;
  isOver = false;
  readonly #table: Database;
  /** The comparisons that have not begun. */
  readonly #waiting = new Set<Comparison>();
  /** The running comparisons with the positions at which they end, in ascending order. */
  readonly #ends = new Map<Comparison, number>();
  readonly #byPrefix = new Followers<Comparison>();
  /** The cursor, plus ROUND for each completed round. */
  #position = 0;

  constructor(store: EmbeddedStore, database: number) {
    this.store = store;
    this.database = database;
    this.#table = store.databases[database]!;
  }

  add(comparison: Comparison): void {
    this.#waiting.add(comparison);
  }

  /** Scans in time slices until no comparison is left. See whileUnsettled() for `unsettled`. */
  async run(slicer: Slicer, unsettled: () => Promise<void> | undefined): Promise<void> {
    const steps = this.#steps();
    try {
      while (!this.isOver) {
        await slicer.turn();
        for (let wait = unsettled(); wait !== undefined; wait = unsettled()) await wait;
        for (const comparison of this.#all) this.#checkWanted(comparison);
        this.isOver = slicer.run(steps, () => false) === true;
      }
    } catch (error) {
      this.isOver = true;
      for (const comparison of this.#all) comparison.reject(error);
    }
  }

  get #all(): Comparison[] {
    return [...this.#waiting, ...this.#ends.keys()];
  }

  #checkWanted(comparison: Comparison): void {
    try {
      if (!comparison.parts.isWanted()) this.#finish(comparison);
    } catch (error) {
      this.#finish(comparison, error);
    }
  }

  #finish(comparison: Comparison, error?: unknown): void {
    this.#waiting.delete(comparison);
    if (this.#ends.delete(comparison)) this.#byPrefix.remove(comparison, comparison.keys);
    if (error === undefined) comparison.resolve();
    else comparison.reject(error);
  }

  *#steps(): Steps {
    for (; this.#waiting.size + this.#ends.size !== 0; yield) {
      const [comparison] = this.#waiting;
      if (comparison === undefined) this.#step();
      else {
        this.#waiting.delete(comparison);
        comparison.digests.sort();
        this.#ends.set(comparison, this.#position + ROUND);
        this.#byPrefix.add(comparison, comparison.keys);
      }
    }
  }

  #step(): void {
    for (let work = 0; work < STEP_WORK && this.#ends.size !== 0; work += KEY_WORK) {
      const cursor = this.#position % ROUND;
      const { entries, next } = this.#table.walk(cursor);
      for (const entry of entries) work += this.#visit(entry);
      this.#position += (next === 0 ? ROUND : next) - cursor;
      for (const [comparison, end] of this.#ends) {
        if (end > this.#position) break;
        this.#finish(comparison);
      }
    }
  }

  /** Compares one entry for all receivers of its key, and returns the work that this took. */
  #visit(entry: Entry): number {
    const table = this.#table;
    const name = table.keyText(entry);
    const comparisons = this.#byPrefix.ofKey(this.database, name);
    if (comparisons.length === 0) return KEY_WORK;
    const bytes = sizeOf(table, entry);
    let plain: Halves | undefined;
    let numbered: Halves | undefined;
    for (const comparison of comparisons) {
      const error = comparison.count(bytes);
      if (error !== undefined) {
        this.#finish(comparison, error);
        continue;
      }
      if (comparison.digests.size !== 0) {
        plain ??= halvesOf(digestOf(this.store, entry));
        let digest = plain;
        if (comparison.parts.takesPatches && table.isLargeList(entry)) {
          numbered ??= halvesOf(plain.whole ^ numberingOf(this.store, table, entry));
          digest = numbered;
        }
        if (comparison.digests.match(digest.lower, digest.upper)) continue;
      }
      comparison.missing.push(name);
      comparison.missingBytes +=
        NAME_REFERENCE_BYTES + (NAME_OVERHEAD_BYTES + name.length) / comparisons.length;
    }
    return KEY_WORK + comparisons.length * RECEIVER_WORK + (plain === undefined ? 0 : bytes);
  }
}

interface Halves {
  readonly whole: bigint;
  readonly lower: number;
  readonly upper: number;
}

const halvesOf = (whole: bigint): Halves => ({
  whole,
  lower: Number(whole & 0xffffffffn),
  upper: Number(whole >> 32n),
});

const tooLarge = (limit: string): CommandError =>
  new CommandError(
    `${SYNC_ERROR.tooLarge} the keys under the prefixes exceed the client's limit of ${limit}; no key was sent. Use narrower prefixes, or raise the limit`,
  );
