/** Stores the history of a data directory, and clears the records of a directory that is old. */

import { readJson, VOTES, writeJson } from "../../cluster/membership/persisted.ts";
import {
  type History,
  isHistory,
  readSeenMarks,
  type SeenMark,
} from "../../cluster/peers/directory-history.ts";
import { AREA, type Change, type Persistence } from "../../store/persistence.ts";

export interface StoredMarks {
  readonly history: History;
  readonly seen: readonly SeenMark[];
  /** True at the first start after forgetOldTable(). */
  readonly isRefilling?: boolean | undefined;
}

const MARKS = Uint8Array.of(AREA.marks);

/** Returns undefined if the record is missing or damaged. */
export async function readMarks(persistence: Persistence): Promise<StoredMarks | undefined> {
  const stored = ((await readJson(persistence, MARKS)) ?? {}) as Partial<StoredMarks>;
  const { history, seen, isRefilling } = stored;
  return isHistory(history) ? { history, seen: readSeenMarks(seen), isRefilling } : undefined;
}

/** Resolves when the marks are synced. */
export const writeMarks = (persistence: Persistence, marks: StoredMarks): Promise<void> =>
  writeJson(persistence, MARKS, marks);

/** Returns true if a member has used these records, but its release stored no marks. */
export async function predatesMarks(persistence: Persistence): Promise<boolean> {
  if ((await persistence.get(MARKS)) !== undefined) return false;
  const [from, to] = [Uint8Array.of(AREA.members), Uint8Array.of(AREA.members + 1)];
  return (await persistence.scan(from, to, { entries: 1 })).length > 0;
}

function clearing(area: number): Change {
  return { kind: "clear", from: Uint8Array.of(area), to: Uint8Array.of(area + 1) };
}

/**
 * Deletes the hints, and restarts the history at `since`. Votes and Raft logs stay, because too few
 * other members have theirs. Remove the files of the table first.
 */
export async function forgetOldTable(persistence: Persistence, since: number): Promise<void> {
  const seen = (await readMarks(persistence))?.seen ?? [];
  await persistence.write([AREA.records, AREA.journal, AREA.hints].map(clearing), true);
  await writeMarks(persistence, { history: { since, marks: [] }, seen, isRefilling: true });
}

/**
 * Atomically deletes all data, votes and hints. The membership and the addresses stay, so that the
 * node starts as the same member. Remove the files of the table and the strict databases first.
 */
export function forgetOldRecords(persistence: Persistence): Promise<void> {
  const retained: number[] = [AREA.identity, AREA.members, AREA.memberSums, AREA.topology];
  const changes = Object.values(AREA)
    .filter((area) => !retained.includes(area))
    .map(clearing);
  changes.push({ kind: "delete", key: VOTES });
  // The placeholder distinguishes the directory from one that predates marks.
  changes.push({ kind: "put", key: MARKS, value: Uint8Array.of(0) });
  return persistence.write(changes, true);
}
