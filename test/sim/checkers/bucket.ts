/**
 * Checks the histories of processes that share a bucket. The guarantees:
 *
 * - Whole: every loaded table is the result of a sequence of whole writes.
 * - One writer: no request is answered that ran after a later writer had replied.
 * - Durable: a write that was reported as stored, or was restored once, is in every later load.
 * - Bounded loss: the acknowledged writes that a writer loses were made within 10 s.
 * - Point in time: a restore to a time has the writes that were stored before it, and none that were
 *   made after it. A restore point gives exactly the state at which it was marked.
 */
import type { Problem } from "../../../src/sim/checkers/problem.ts";

/** Writes are numbered from 1. Each one sets key 0 and some other keys to its number. */
export interface BucketWrite {
  /** The write before it in the same table, or 0. */
  readonly parent: number;
  readonly keys: readonly number[];
  /** The wall clock of a process that cannot have archived the write any earlier. */
  readonly wall: number;
}

/** Times without a note are simulated times in ms. */
export interface BucketReply {
  /** The writers of a home are numbered in the order of their start records. */
  readonly writer: number;
  readonly ranAt: number;
  readonly repliedAt: number;
  /** The write that the request has made, and its start on the writer's monotonic clock. */
  readonly write?: { readonly number: number; readonly clock: number } | undefined;
}

export interface StoredWrite {
  readonly write: number;
  readonly at: number;
  /** A time that no wall clock had passed by then. */
  readonly wall: number;
}

export interface BucketLoad {
  readonly by: string;
  readonly values: readonly number[];
  /** The load must include what was stored before this time. */
  readonly since: number;
  /** For a restore to a time, that time. */
  readonly wall?: number | undefined;
  /** For a restore point, the last write before the mark. */
  readonly exactly?: number | undefined;
}

export interface BucketHistory {
  readonly writes: BucketWrite[];
  readonly replies: BucketReply[];
  readonly stored: StoredWrite[];
  /** The last load is that of the final state. */
  readonly loads: BucketLoad[];
  /** True if wall clocks have been set back, so that writes can have an earlier time in the log. */
  hasClockSteps: boolean;
}

/** Ten seconds, and a margin for the interval at which a writer checks its lag. */
const MAX_LOSS_MS = 10_200;

export function checkBucket(history: BucketHistory): Problem[] {
  const problems: Problem[] = [];
  const report = (checker: string, text: string) => {
    if (!problems.some((each) => each.checker === checker)) {
      problems.push({ checker, text, operations: [] });
    }
  };
  const writeOf = (number: number) => history.writes[number - 1];
  /** Returns the writes that have led to a table, newest first. */
  const lineOf = (last: number) => {
    const line = new Set<number>();
    for (let each = last; each !== 0; each = writeOf(each)?.parent ?? 0) line.add(each);
    return line;
  };

  for (const { by, values, since, wall, exactly } of history.loads) {
    const last = values[0]!;
    const line = lineOf(last);
    const expected = values.map(() => 0);
    for (const number of line)
      for (const key of writeOf(number)?.keys ?? []) expected[key] ||= number;
    const wrong = values.findIndex((value, key) => value !== expected[key]);
    if (wrong !== -1) {
      report("whole", `${by} has loaded write ${last}, but ${values[wrong]} in key ${wrong}`);
    }
    const missing = history.stored.find(
      (each) =>
        each.write !== 0 &&
        each.at < since &&
        each.wall <= (wall ?? each.wall) &&
        !line.has(each.write),
    );
    if (missing !== undefined) {
      report(
        "durable",
        `${by} has loaded write ${last}, without the stored write ${missing.write}`,
      );
    }
    if (exactly !== undefined && last !== exactly) {
      report("point in time", `${by} has loaded write ${last} instead of ${exactly}`);
    }
    if (wall !== undefined && !history.hasClockSteps && (writeOf(last)?.wall ?? 0) > wall) {
      report("point in time", `${by} has loaded write ${last}, which was made after ${wall}`);
    }
  }

  const firstReplies = new Map<number, number>();
  for (const { writer, repliedAt } of history.replies) {
    if (!firstReplies.has(writer)) firstReplies.set(writer, repliedAt);
  }
  const survivors = lineOf(history.loads.at(-1)?.values[0] ?? 0);
  const firstLosses = new Map<number, number>();
  for (const { writer, ranAt, write } of history.replies) {
    for (const [later, repliedAt] of firstReplies) {
      if (later > writer && repliedAt < ranAt) {
        report("one writer", `writer ${writer} served at ${ranAt}, after ${later} at ${repliedAt}`);
      }
    }
    if (write === undefined || survivors.has(write.number)) continue;
    if (!firstLosses.has(writer)) firstLosses.set(writer, write.clock);
    const lostMs = write.clock - firstLosses.get(writer)!;
    if (lostMs > MAX_LOSS_MS) report("bounded loss", `writer ${writer} has lost ${lostMs} ms`);
  }
  return problems;
}
