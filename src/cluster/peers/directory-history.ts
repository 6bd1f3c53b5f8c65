/**
 * The history of a data directory. A member syncs a *mark* to its directory before it announces the
 * mark. A directory that lacks a mark which another member has seen has therefore gone back in time,
 * which neither a crash nor a power loss can cause.
 */

export interface Mark {
  /** The run ID of the process that wrote the mark. */
  readonly run: string;
  /** About the time of the mark, in ms since the epoch. It rises even if the clock goes back. */
  readonly at: number;
}

export interface History {
  /** The start of the history. Marks up to this time are not checked against the directory. */
  readonly since: number;
  /** The last mark of each process that has met another member, oldest first. */
  readonly marks: readonly Mark[];
}

/** A mark of another member. */
export interface SeenMark extends Mark {
  /** The member's ID. */
  readonly member: string;
  /** True if this very process has received the mark, rather than read it from its own directory. */
  readonly isLive?: boolean;
}

/** The number of processes that a history lists. */
const MAX_RUNS = 64;
const MAX_ID_LENGTH = 64;

export const endOf = ({ since, marks }: History): number => Math.max(since, marks.at(-1)?.at ?? 0);

export function withMark({ since, marks }: History, mark: Mark): History {
  const all = [...marks.filter(({ run }) => run !== mark.run), mark];
  if (all.length <= MAX_RUNS) return { since, marks: all };
  return { since: Math.max(since, all[0]!.at), marks: all.slice(1) };
}

/** Returns how much time a history lacks before a mark, in ms. Returns 0 if it has the mark. */
export function missingMs({ since, marks }: History, seen: Mark): number {
  if (seen.at <= since) return 0;
  const last =
    marks.find(({ run }) => run === seen.run) ?? marks.findLast(({ at }) => at < seen.at);
  return Math.max(0, seen.at - (last?.at ?? since));
}

export function isMark(json: unknown): json is Mark {
  const { run, at } = (json ?? {}) as Partial<Mark>;
  return typeof run === "string" && run.length <= MAX_ID_LENGTH && Number.isSafeInteger(at);
}

export function isHistory(json: unknown): json is History {
  const { since, marks } = (json ?? {}) as Partial<History>;
  return Number.isSafeInteger(since) && Array.isArray(marks) && marks.every(isMark);
}

/** Returns the valid elements of a list of seen marks. */
export function readSeenMarks(json: unknown): SeenMark[] {
  if (!Array.isArray(json)) return [];
  return json.filter((one) => typeof one?.member === "string" && isMark(one));
}
