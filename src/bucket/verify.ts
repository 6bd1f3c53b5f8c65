// Checks that every time in the restorable periods can be restored, by loading each snapshot and
// replaying the log on it up to the next one.
import { hasCode, type RingletError } from "../base/errors.ts";
import type { LoadedTable } from "./archived-table.ts";
import type { Bucket } from "./bucket.ts";
import { damaged, mismatch } from "./errors.ts";
import { manifestName, recordName } from "./format.ts";
import { listManifests, readManifest } from "./head.ts";
import { type BucketReport, inspect, type Period } from "./inspect.ts";
import { LogReader } from "./log-reader.ts";
import { type Session, withSession } from "./session.ts";

export interface UnrestorablePeriod extends Period {
  readonly error: RingletError;
}

/**
 * Resolves to the times up to the report's head that fail to load, oldest first. Times that the
 * writer collects meanwhile do not count. It writes nothing, and leaves the table undefined.
 *
 * Rejects with RingletError BUCKET_DAMAGED for a changed manifest that the report does not name, and
 * with all other errors.
 */
export function verifyBucket(
  bucket: Bucket,
  report: BucketReport,
  table: LoadedTable,
  signal?: AbortSignal,
): Promise<UnrestorablePeriod[]> {
  return withSession(bucket, signal, async (session) => {
    const failures: UnrestorablePeriod[] = [];
    for (const span of spansOf(report.periods, await snapshotTimes(session, report))) {
      const failure = await check(session, table, span);
      if (failure !== undefined) failures.push(failure);
    }
    return failures;
  });
}

/** Like verifyBucket(), but loads only the newest snapshot and the records after it. */
export function verifyLatest(
  bucket: Bucket,
  { periods, snapshotTime = 0 }: BucketReport,
  table: LoadedTable,
  signal?: AbortSignal,
): Promise<UnrestorablePeriod[]> {
  return withSession(bucket, signal, async (session) => {
    const last = periods.at(-1);
    if (last === undefined) return [];
    const from = Math.max(last.from, snapshotTime);
    const failure = await check(session, table, { from, to: last.to });
    return failure === undefined ? [] : [failure];
  });
}

async function snapshotTimes(
  session: Session,
  { head, damagedObjects }: BucketReport,
): Promise<number[]> {
  const times: number[] = [];
  for (const slot of await listManifests(session)) {
    if (damagedObjects.includes(manifestName(slot))) continue;
    const manifest = slot <= (head?.slot ?? 0) ? await readManifest(session, slot) : undefined;
    if (manifest !== undefined) times.push(manifest.time);
  }
  return times;
}

/**
 * Divides the periods so that all times of a span are restored from the same snapshot. A snapshot
 * outside the periods gets a span too, because damage may be the reason why it has no period.
 */
function spansOf(periods: readonly Period[], snapshots: readonly number[]): Period[] {
  const starts = [...new Set([...periods.map(({ from }) => from), ...snapshots])];
  return starts
    .sort((one, other) => one - other)
    .map((from, at) => {
      const end = periods.find((period) => period.from <= from && from <= period.to)?.to ?? from;
      return { from, to: Math.min(end, (starts[at + 1] ?? Number.POSITIVE_INFINITY) - 1) };
    });
}

/** The load of a span's last time reads and applies all that an earlier time needs. */
async function check(
  session: Session,
  table: LoadedTable,
  { from, to }: Period,
): Promise<UnrestorablePeriod | undefined> {
  const reader = new LogReader(session, table, to);
  const failure = (error: RingletError) => {
    const first = Math.max(from, (reader.time ?? 0) + 1);
    return { from: Math.min(first, to), to, error };
  };
  try {
    await reader.catchUp();
  } catch (error) {
    if (!hasCode(error, "BUCKET_DAMAGED")) throw error;
    return failure(error);
  }
  if (reader.check?.matches === false) {
    return { from, to, error: mismatch(session.url, reader.check.time) };
  }
  if (reader.gap === undefined && (reader.time === to || reader.hasPassedLimit)) return undefined;
  const { periods } = await inspect(session);
  if (to < (periods[0]?.from ?? 0)) return undefined;
  const name = recordName((reader.last?.slot ?? 0) + 1);
  return failure(damaged(session.url, name, "is missing or has been changed"));
}
