// Keeps a standalone node on an old copy of its data directory from replacing its newer backup.
import { RingletError } from "../../../base/errors.ts";
import type { BackupOptions } from "../../../bucket/backup.ts";
import { DirectoryMarks, tableSummary } from "../../../bucket/directory-marks.ts";
import { timeText } from "../../../bucket/errors.ts";
import type { RecordHeader } from "../../../bucket/format.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { Persistence } from "../../../store/persistence.ts";
import { restoreCommand } from "./restore-command.ts";

export type DirectoryGuard = Pick<BackupOptions, "check" | "nextMark">;

/** Call it before the node accepts writes. */
export async function guardDirectory(
  url: string,
  { node, dispatcher }: ServedNode,
  persistence: Persistence,
): Promise<DirectoryGuard> {
  const summary = () => tableSummary((dispatcher.strict ?? node).store);
  const marks = await DirectoryMarks.open({ persistence, runtime: node.runtime, summary });
  return {
    check(head) {
      if (head.mark !== undefined && !marks.has(head.mark)) throw newerBackup(url, head);
    },
    nextMark: (hasChanges) => marks.next(hasChanges),
  };
}

const newerBackup = (url: string, { writer, time }: RecordHeader): RingletError =>
  new RingletError(
    "BUCKET_DATASET",
    `The backup in ${url} has writes that this data directory never had, so the directory is probably an old copy. ${writer.description} last wrote the backup at ${timeText(time)}. The node uploads nothing, and the backup is unchanged. To use the backup's data, run ${restoreCommand(url, time)}, and start the node with that new bucket and an empty data directory. To keep the directory's data instead, start the node with a new prefix as its bucket.`,
  );
