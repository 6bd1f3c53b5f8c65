/**
 * A process's handle for one bucket. All functions of the protocol take it:
 *
 * - openHome() in home.ts loads the data and becomes the writer.
 * - Backup in backup.ts copies a table that is stored elsewhere.
 * - readHead() in head.ts returns the last record's writer, role and dataset.
 * - inspectBucket() in inspect.ts returns the restorable periods and the sizes.
 * - verifyBucket() in verify.ts loads everything that those periods need.
 * - loadAt() and writeRestored() in restore.ts restore to a time and into a new prefix.
 */

import { messageOf } from "../base/errors.ts";
import { type Logger, SILENT } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { BucketClock } from "./clock.ts";
import { timeText } from "./errors.ts";
import type { ObjectStore } from "./object-store.ts";
import type { Sealer } from "./sealer.ts";

const MIB = 1024 * 1024;

/** The sizes at which the protocol acts. The simulator and small containers lower them. */
export const BUCKET_SIZES = {
  /** The pages in one snapshot part. */
  partBytes: 4 * MIB,
  /** Changes of this size are uploaded without waiting for the next second. */
  recordBytes: 8 * MIB,
  /** With this much pending, a home refuses writes, and a backup drops its pending changes. */
  maxPendingBytes: 64 * MIB,
  /** A reader fetches this much ahead. */
  fetchedBytes: 32 * MIB,
  /** A home replaces this many pending changes with a snapshot, because a record cannot be split. */
  maxBatchBytes: 1024 * MIB,
  /** A snapshot is due when the log exceeds both this size and the last snapshot. */
  snapshotLogBytes: 128 * MIB,
  /** Each record counts as at least this many bytes, which limits the requests at startup. */
  minRecordBytes: 128 * 1024,
  /** Old snapshots are thinned to one for each interval of this length. */
  thinningMs: 30 * 60_000,
};

/** Returns a share of the sizes on which the memory of a writer and of a reader depends. */
function bufferSizes(share: number): Partial<typeof BUCKET_SIZES> {
  const names = ["partBytes", "recordBytes", "maxPendingBytes", "fetchedBytes"] as const;
  return Object.fromEntries(names.map((name) => [name, Math.ceil(BUCKET_SIZES[name] * share)]));
}

export interface BucketParts {
  readonly store: ObjectStore;
  readonly sealer: Sealer;
  readonly runtime: Runtime;
  readonly log?: Logger | undefined;
  /**
   * How long a reader repeats a request while the store is unavailable, in ms. By default it repeats
   * until its signal is aborted, as a writer always does.
   */
  readonly retryMs?: number | undefined;
  readonly sizes?: Partial<typeof BUCKET_SIZES> | undefined;
  /** Scales the sizes of uploaded objects and of buffers, for a small container. Defaults to 1. */
  readonly bufferShare?: number | undefined;
}

/** The minimum time between two warnings about failed requests, in ms. */
const WARNING_MS = 60_000;
const EXPIRY_WARNING_MS = 86_400_000;

export class Bucket {
  readonly store: ObjectStore;
  readonly sealer: Sealer;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly clock: BucketClock;
  readonly retryMs: number;
  readonly sizes: typeof BUCKET_SIZES;
  readonly counters = {
    requests: 0,
    /** The requests that write an object, and the bytes in them. */
    uploads: 0,
    uploadedBytes: 0,
    failures: 0,
    /** The failures since the last request that has succeeded. */
    failuresInARow: 0,
    /** The message and time of the last failure. It is not cleared by a later success. */
    lastError: undefined as { readonly message: string; readonly time: number } | undefined,
    /** The snapshots that this process has completed, and the gaps that it has recorded. */
    snapshots: 0,
    gaps: 0,
  };
  /** True once a request has succeeded. */
  hasAnswered = false;
  /** Set once the store has announced that it will delete an object. */
  expiryWarning: string | undefined;
  #expiryWarnedAt = Number.NEGATIVE_INFINITY;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: BucketParts) {
    this.store = parts.store;
    this.sealer = parts.sealer;
    this.runtime = parts.runtime;
    this.log = parts.log ?? SILENT;
    this.clock = new BucketClock(this.runtime, this.log);
    this.retryMs = parts.retryMs ?? Number.POSITIVE_INFINITY;
    this.sizes = { ...BUCKET_SIZES, ...bufferSizes(parts.bufferShare ?? 1), ...parts.sizes };
  }

  noteFailure(error: unknown): void {
    this.counters.failures++;
    this.counters.failuresInARow++;
    this.counters.lastError = { message: messageOf(error), time: this.runtime.now() };
  }

  /** Logs that an object will expire at `time`, at most once a day. */
  noteExpiry(time: number): void {
    const now = this.runtime.monotonic();
    if (now - this.#expiryWarnedAt < EXPIRY_WARNING_MS) return;
    this.#expiryWarnedAt = now;
    this.expiryWarning = `A lifecycle rule of the store will delete objects in ${this.store.url}, one of which expires at ${timeText(time)}. This can destroy the current data. Exclude the prefix from the rule, because Ringlet deletes its old objects itself.`;
    this.log.warn(this.expiryWarning);
  }

  /** Logs that a request keeps failing, at most once a minute. */
  warnOfRetries(error: unknown): void {
    const now = this.runtime.monotonic();
    if (now - this.#warnedAt < WARNING_MS) return;
    this.#warnedAt = now;
    this.log.warn("Requests to the bucket are failing, and will be repeated.", {
      bucket: this.store.url,
      reason: messageOf(error),
    });
  }
}
