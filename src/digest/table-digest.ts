// Computes one digest for all keys of a standalone or strict table, in steps, while clients write.
//
// Each database is divided into ranges of key hashes, with a sum for each. A write makes the sum of its
// range stale. When no sum is stale, they add up to the digest of the table at that moment. See
// src/digest/README.md.

import { FRAME_AT } from "../base/layouts/frames.ts";
import { u32At } from "../base/little-endian.ts";
import { FRAME, FRAME_BYTES, frameDatabase, frameLength } from "../link/frame.ts";
import type { FeedListener } from "../store/changes/feed.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";

/** The version of the definition, the horizon and the sum, separated by colons. */
export type TableDigest = string;

/** The work of about a millisecond, in bytes. */
export const MS_WORK = 1536 * 1024;

/** A reader ignores the digests of another version. */
const VERSION = "1";
const RANGE_KEYS = 16;
const MAX_RANGE_BITS = 18;
/** The time that a digest may take, in ms: for a small table, and in addition for each key. */
const BASE_MS = 30_000;
const KEY_MS = 0.1;

/** The ranges of one database. */
interface Ranges {
  /** The number of hashes in a range. */
  readonly width: number;
  readonly sums: BigUint64Array;
  readonly isFresh: Uint8Array;
  staleCount: number;
  next: number;
}

export class TableDigester {
  /** Keys and fields that expire up to this time are left out, in ms since the epoch. */
  readonly horizon: number;
  /** The work so far, in bytes. */
  work = 0;
  readonly #store: EmbeddedStore;
  readonly #databases: Ranges[];
  #listener: FeedListener | undefined;
  #sum = 0n;

  constructor(store: EmbeddedStore, horizon?: number) {
    this.#store = store;
    this.#databases = store.usedDatabases.map(({ size }) => rangesFor(size));
    this.horizon = horizon ?? Math.ceil(store.now + BASE_MS + KEY_MS * keysOf(store));
  }

  /** True if keys may have expired that the digest covers, so that it cannot be completed. */
  get isOverdue(): boolean {
    return this.#store.now > this.horizon;
  }

  /**
   * Follows the writes to the table until close(). It must be called before the table changes after
   * a step. Returns false if there is no memory for that.
   */
  follow(later: FeedListener["later"]): boolean {
    if (this.#listener !== undefined) return true;
    this.#listener = {
      later,
      changed: (frames) => this.#noteChanges(frames),
      missed: () => this.#databases.forEach(markAllStale),
    };
    return this.#store.changes.add(this.#listener);
  }

  /** Does about `work` bytes of work. Returns the digest of the table if it is complete now. */
  step(work: number): TableDigest | undefined {
    const { changes, types, walkArea } = this.#store;
    changes.report();
    for (const { size } of this.#store.usedDatabases.slice(this.#databases.length)) {
      this.#databases.push(rangesFor(size));
    }
    const end = this.work + work;
    for (const [database, ranges] of this.#databases.entries()) {
      const { width, sums, isFresh } = ranges;
      for (; ranges.staleCount > 0; ranges.staleCount--) {
        if (this.work >= end) return undefined;
        const found = isFresh.indexOf(0, ranges.next);
        const at = found < 0 ? isFresh.indexOf(0) : found;
        const first = at * width;
        const sum = types.rangeDigest(database, first, first + width - 1, this.horizon, walkArea);
        this.work += types.rangeWork();
        this.#sum = BigInt.asUintN(64, this.#sum - sums[at]! + sum);
        sums[at] = sum;
        isFresh[at] = 1;
        ranges.next = at + 1;
      }
    }
    return changes.isHeld ? undefined : `${VERSION}:${this.horizon}:${this.#sum.toString(16)}`;
  }

  close(): void {
    if (this.#listener !== undefined) this.#store.changes.remove(this.#listener);
    this.#listener = undefined;
  }

  /** `frames` is a view of the kernel's memory. */
  #noteChanges(frames: Uint8Array): void {
    for (let at = 0; at < frames.length; at += frameLength(frames, at)) {
      const type = frames[at + FRAME_AT.type];
      if (type === FRAME.floor) this.#databases.forEach(markAllStale);
      if (type !== FRAME.write) continue;
      const ranges = this.#databases[frameDatabase(frames, at)];
      if (ranges === undefined) continue;
      const key = frames.byteOffset + at + FRAME_BYTES.key;
      const hash = this.#store.types.hashOfKey(key, u32At(frames, at + FRAME_AT.keyLength)) >>> 0;
      const range = Math.floor(hash / ranges.width);
      ranges.staleCount += ranges.isFresh[range]!;
      ranges.isFresh[range] = 0;
    }
  }
}

export const keysOf = ({ usedDatabases }: EmbeddedStore): number =>
  usedDatabases.reduce((sum, { size }) => sum + size, 0);

/**
 * Compares a table that does not change with a digest, and yields after each millisecond of work.
 * Returns undefined if they cannot be compared.
 */
export function* matchesDigest(
  store: EmbeddedStore,
  digest: TableDigest,
): Generator<undefined, boolean | undefined> {
  const [version, horizon] = digest.split(":");
  const digester = new TableDigester(store, Number(horizon));
  if (version !== VERSION || digester.isOverdue) return undefined;
  for (; ; yield) {
    const found = digester.step(MS_WORK);
    if (found !== undefined) return found === digest;
  }
}

/** Returns the digest of two tables without common keys together. Both must have one horizon. */
export function addDigests(one: TableDigest, other: TableDigest): TableDigest {
  const [version, horizon, sum] = one.split(":");
  const total = BigInt(`0x${sum}`) + BigInt(`0x${other.split(":")[2]}`);
  return `${version}:${horizon}:${BigInt.asUintN(64, total).toString(16)}`;
}

function rangesFor(keys: number): Ranges {
  const count = 2 ** Math.min(MAX_RANGE_BITS, Math.ceil(Math.log2(1 + keys / RANGE_KEYS)));
  const [sums, isFresh] = [new BigUint64Array(count), new Uint8Array(count)];
  return { width: 2 ** 32 / count, sums, isFresh, staleCount: count, next: 0 };
}

function markAllStale(ranges: Ranges): void {
  ranges.isFresh.fill(0);
  ranges.staleCount = ranges.isFresh.length;
}
