/**
 * The status of a process's home or backup. INFO, the metrics, the probes, health() and
 * `ringlet status` are all derived from it, so that they agree.
 */
import { age } from "../base/ages.ts";
import type { Bucket } from "./bucket.ts";
import { REPLACED } from "./log-guard.ts";
import type { WriterStatistics } from "./log-writer.ts";
import { FAILURES_TO_WARN } from "./session.ts";

/**
 * - starting: a home is being loaded, or a backup lacks its first snapshot.
 * - waiting: another process is the writer.
 * - refused: an operator must act.
 * - current: changes are being uploaded.
 * - gap: changes were lost, and a new snapshot is being uploaded.
 * - no-lease, refusing-writes: a home holds all output, or refuses writes.
 */
export const BUCKET_STATES = [
  "starting",
  "waiting",
  "refused",
  "current",
  "gap",
  "no-lease",
  "refusing-writes",
  "stopped",
] as const;

export type BucketState = (typeof BUCKET_STATES)[number];

/** The state and statistics of a home or a backup. */
export interface WriterStatus extends Partial<WriterStatistics> {
  readonly state: BucketState;
  /** In the state "waiting", the other writer. In the state "refused", the error's message. */
  readonly detail?: string | undefined;
}

export interface BucketUse {
  readonly role: "home" | "backup";
  readonly isSynchronous: boolean;
}

export interface BucketStatus extends BucketUse, WriterStatistics {
  readonly url: string;
  readonly state: BucketState;
  readonly counters: Readonly<Bucket["counters"]>;
  /** The best verdict that the node can have. */
  readonly verdict: "Healthy" | "Catching up" | "Degraded" | "Unavailable";
  /** Unless the verdict is "Healthy", a clause that continues "The node …". It has one line. */
  readonly problem: string;
  /** The age of the newest snapshot, in ms, if the process knows of one. */
  readonly snapshotAgeMs: number | undefined;
  /** In a cluster, the peer address of the member that runs the backup, or "" if none does. */
  readonly member?: string | undefined;
}

/** Changes normally wait for a second plus one upload. In ms. */
const MUCH_LAG_MS = 5000;

export function bucketStatus(bucket: Bucket, use: BucketUse, writer: WriterStatus): BucketStatus {
  const { counters, store, clock } = bucket;
  const { role, isSynchronous } = use;
  const { state, lagMs = 0, pendingBytes = 0, snapshotTime } = writer;
  const isFailing = counters.failuresInARow >= FAILURES_TO_WARN && state !== "refused";
  const [verdict, clause] = findingOf(use, writer, isFailing);
  const cause = isFailing ? counters.lastError?.message : undefined;
  return {
    role,
    isSynchronous,
    url: store.url,
    state,
    lagMs,
    pendingBytes,
    snapshotTime,
    snapshotAgeMs: snapshotTime && Math.max(0, clock.now() - snapshotTime),
    counters,
    verdict,
    problem: (cause === undefined ? clause : `${clause} (${cause})`).replace(/\p{Cc}+/gu, " "),
  };
}

type Finding = readonly [verdict: BucketStatus["verdict"], clause: string];

function findingOf(use: BucketUse, writer: WriterStatus, isFailing: boolean): Finding {
  const { state, detail, lagMs = 0 } = writer;
  const isHome = use.role === "home";
  const withoutWriter = isHome ? "Unavailable" : "Degraded";
  if (writer.loss === "replaced") return ["Unavailable", REPLACED];
  if (writer.loss === "damaged" && state === "current") {
    return use.isSynchronous
      ? ["Unavailable", "sends no replies until it has repaired its damaged bucket"]
      : ["Degraded", "is uploading its data again, because its bucket is damaged"];
  }
  switch (state) {
    case "starting":
      if (isFailing) return [withoutWriter, "cannot reach its bucket"];
      return isHome
        ? ["Unavailable", "is loading its data from the bucket"]
        : ["Catching up", "is starting its backup"];
    case "waiting":
      return [withoutWriter, `is waiting for ${detail}, the writer of its bucket`];
    case "refused":
      return [withoutWriter, `cannot use its bucket (${detail})`];
    case "gap":
      return isHome
        ? ["Unavailable", "sends no replies until it has uploaded all its data again"]
        : ["Degraded", `has a gap in its backup, which lacks the last ${age(lagMs)}`];
    case "no-lease":
      return ["Unavailable", "sends no replies, because its lease on the bucket has expired"];
    case "refusing-writes":
      return ["Degraded", "rejects writes, because its bucket is not keeping up"];
    case "stopped":
      return [withoutWriter, "has stopped writing to its bucket"];
    case "current":
      if (lagMs >= MUCH_LAG_MS) {
        return ["Degraded", `has not uploaded the writes of the last ${age(lagMs)} to its bucket`];
      }
      return isFailing ? ["Degraded", "cannot reach its bucket"] : ["Healthy", ""];
  }
}

/** Returns the fields for INFO persistence. */
export function bucketInfo(status: BucketStatus): [name: string, value: string | number][] {
  const { counters, snapshotAgeMs } = status;
  return [
    ["bucket_role", status.role],
    ["bucket_url", status.url],
    ["bucket_sync", status.isSynchronous ? "always" : "everysec"],
    ["bucket_state", status.state],
    ["bucket_health", status.verdict],
    ["bucket_problem", status.problem],
    ...(status.member === undefined ? [] : [["bucket_member", status.member] as [string, string]]),
    ["bucket_lag_seconds", Math.round(status.lagMs) / 1000],
    ["bucket_pending_bytes", status.pendingBytes],
    ["bucket_requests", counters.requests],
    ["bucket_uploads", counters.uploads],
    ["bucket_failures", counters.failures],
    ["bucket_gaps", counters.gaps],
    [
      "bucket_snapshot_age_seconds",
      snapshotAgeMs === undefined ? -1 : Math.floor(snapshotAgeMs / 1000),
    ],
  ];
}
