/**
 * Records and finds the *late periods* of a log: the times at which writes may have been acknowledged
 * that have a later time in the log. A writer that was paused, a member that lagged behind its
 * cluster, and a clock that was ahead all cause one. A restore to such a time would lack those writes.
 */
import type { LatePeriod, RecordHeader } from "./format.ts";
import { headerAt } from "./head.ts";
import type { Session } from "./session.ts";

/** The changes of this many ms normally share one time in the log. */
export const RESOLUTION_MS = 1000;
/** A change that is dated more than this many ms late causes a late period. */
export const MAX_DELAY_MS = 2000;
/** A log that is further ahead of a clock puts all times of its last term in doubt, in ms. */
export const MAX_SKEW_MS = 10_000;

export interface Dating {
  /** The time in the log. */
  readonly time: number;
  /** The log before `time` has all writes that were acknowledged before this time. */
  readonly earliest: number;
}

/** Returns the late period for the header of the record that follows `last`. */
export function lateAfter(last: RecordHeader, datings: readonly Dating[]): LatePeriod | undefined {
  const delayed = datings.filter(({ time, earliest }) => time - earliest > MAX_DELAY_MS);
  const { late } = last;
  const to = delayed.at(-1)?.time;
  if (to === undefined) return late;
  const earliest = delayed.reduce((least, each) => Math.min(least, each.earliest), to);
  const from = Math.floor(earliest) + RESOLUTION_MS;
  if (late === undefined) return { from, to };
  if (from > late.to) return { from, to, previous: last.slot };
  return { ...late, from: Math.min(from, late.from), to };
}

/** Returns the latest late period of a log that ends with `head`, which may be ahead of the clock. */
export async function lateUpTo(
  session: Session,
  head: RecordHeader,
): Promise<LatePeriod | undefined> {
  let earliest = session.bucket.clock.now();
  const leadMs = head.time - earliest;
  if (leadMs > MAX_SKEW_MS) {
    // It is unknown since when the writer's clock was wrong.
    const before = await headerAt(session, head.term - 1);
    earliest = Math.min(earliest, before?.time ?? RESOLUTION_MS) - RESOLUTION_MS;
  }
  return lateAfter(head, [{ time: head.time, earliest }]);
}

/** Returns the late periods that end after `time`, oldest first. */
export async function findLatePeriods(
  session: Session,
  head: RecordHeader,
  time: number,
): Promise<LatePeriod[]> {
  const periods: LatePeriod[] = [];
  let late = await lateUpTo(session, head);
  while (late !== undefined && late.to > time) {
    const later = periods.at(-1);
    if (later === undefined || late.to <= later.from) periods.push(late);
    else periods[periods.length - 1] = { from: Math.min(late.from, later.from), to: later.to };
    late = (await headerAt(session, late.previous ?? 0))?.late;
  }
  return periods.reverse();
}
