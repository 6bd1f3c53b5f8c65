// Logs the command that undoes a FLUSHALL, a FLUSHDB or memcached's flush_all.
import { timeText } from "../../../bucket/errors.ts";
import type { Dispatcher } from "../../../server/dispatcher.ts";
import { localWord } from "../local-shell.ts";
import type { BucketLink } from "./bucket-link.ts";

/** `mark` is markRestorePoint() of the home or backup. */
export function logUndoOfFlushes(
  { url, log }: BucketLink,
  dispatcher: Pick<Dispatcher, "store" | "isInTransaction">,
  mark: (mayCut: boolean) => Promise<number | undefined>,
): void {
  const bucket = localWord(url);
  dispatcher.store.beforeFlush = (databases, isOfScript) => {
    const keys = databases.reduce((sum, { size }) => sum + size, 0);
    // The command for a repeated flush would restore nothing, and hide the one that does.
    if (keys === 0) return;
    const flushed = `A flush has deleted ${keys === 1 ? "1 key" : `${keys} keys`}`;
    void mark(!isOfScript && !dispatcher.isInTransaction).then((time) =>
      log.warn(
        time === undefined
          ? `${flushed}, and the bucket lacks the data from just before it. To list the times that can be restored, run: ringlet bucket status ${bucket}`
          : `${flushed}. To get the data from before it, run: ringlet bucket restore ${bucket} --at ${timeText(time)} --to before.rdb`,
      ),
    );
  };
}
