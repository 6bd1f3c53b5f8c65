// Logs the command that undoes a FLUSHALL, a FLUSHDB or memcached's flush_all.
import { timeText } from "../../../bucket/errors.ts";
import type { Dispatcher } from "../../../server/dispatcher.ts";
import type { Database } from "../../../store/database.ts";
import { localWord } from "../local-shell.ts";
import type { BucketLink } from "./bucket-link.ts";

/** `mark` is markRestorePoint() of the home or backup. */
export function logUndoOfFlushes(
  { url, log }: BucketLink,
  dispatcher: Pick<Dispatcher, "store" | "isInTransaction">,
  mark: (mayCut: boolean) => Promise<number | undefined>,
): void {
  dispatcher.store.beforeFlush = (databases, isOfScript) => {
    const mayCut = !isOfScript && !dispatcher.isInTransaction;
    void undoAdvice(url, databases, () => mark(mayCut))?.then((text) => log.warn(text));
  };
}

/** Call it just before a flush. Resolves to the message for the log, unless there are no keys. */
export function undoAdvice(
  url: string,
  databases: readonly Database[],
  mark: () => Promise<number | undefined>,
): Promise<string> | undefined {
  const keys = databases.reduce((sum, { size }) => sum + size, 0);
  // The command for a repeated flush would restore nothing, and hide the one that does.
  if (keys === 0) return undefined;
  const bucket = localWord(url);
  const flushed = `A flush has deleted ${keys === 1 ? "1 key" : `${keys} keys`}`;
  // A flush deletes only keys, so users and settings are no reason for the command to fail.
  return mark().then((time) =>
    time === undefined
      ? `${flushed}, and the bucket lacks the data from just before it. To list the times that can be restored, run: ringlet bucket status ${bucket}`
      : `${flushed}. To get the data from before it, run: ringlet bucket restore ${bucket} --at ${timeText(time)} --to before.rdb --allow-partial`,
  );
}
