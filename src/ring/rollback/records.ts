/** Stores the history of a data directory, and clears the records of a directory that is old. */
import { AREA, type Change, type Persistence } from "../../store/persistence.ts";
import { readJson, VOTES, writeJson } from "../membership/persisted.ts";
import { type History, isHistory, readSeenMarks, type SeenMark } from "./history.ts";

export interface StoredMarks {
  readonly history: History;
  readonly seen: readonly SeenMark[];
}

const MARKS = Uint8Array.of(AREA.marks);

/** Returns undefined if the record is missing or damaged. */
export async function readMarks(persistence: Persistence): Promise<StoredMarks | undefined> {
  const { history, seen } = ((await readJson(persistence, MARKS)) ?? {}) as Partial<StoredMarks>;
  return isHistory(history) ? { history, seen: readSeenMarks(seen) } : undefined;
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

/**
 * Atomically deletes all data, votes and hints. The membership and the addresses stay, so that the
 * node starts as the same member. Remove the files of the table and the strict databases first.
 */
export function forgetOldRecords(persistence: Persistence): Promise<void> {
  const retained: number[] = [AREA.identity, AREA.members, AREA.memberSums, AREA.topology];
  const changes = Object.values(AREA)
    .filter((area) => !retained.includes(area))
    .map(
      (area): Change => ({ kind: "clear", from: Uint8Array.of(area), to: Uint8Array.of(area + 1) }),
    );
  changes.push({ kind: "delete", key: VOTES });
  // The placeholder distinguishes the directory from one that predates marks.
  changes.push({ kind: "put", key: MARKS, value: Uint8Array.of(0) });
  return persistence.write(changes, true);
}
