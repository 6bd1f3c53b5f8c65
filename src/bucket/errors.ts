// The errors of the bucket protocol. Each one says what happened to the data, and what to do.
import { hasCode, messageOf, RingletError } from "../base/errors.ts";
import { shellWord } from "../base/shell-word.ts";
import { isImport, LOG, type RecordHeader } from "./format.ts";

/** Formats a time of the log. The milliseconds matter, because they separate transactions. */
export const timeText = (time: number): string => new Date(time).toISOString();

const command = (verb: string, url: string) => `ringlet bucket ${verb} ${shellWord(url)}`;

function damageAdvice(name: string, restore: string): string {
  const ofSnapshot = name.startsWith(LOG)
    ? ""
    : " If the object belongs to a snapshot and an older snapshot exists, you can instead delete the damaged snapshot's object in manifests/, which loses no data unless a gap lies between the two.";
  return `Nothing was overwritten. If the bucket's writer is still running, it has the current data: keep it running, and send it BGSAVE to repair the latest state. Put the original back if you can, and remove any lifecycle rule that expires objects. Otherwise ${restore} into a new prefix with --at.${ofSnapshot}`;
}

class DamagedObject extends RingletError {
  readonly object: string;
  /** The first sentence of the message. */
  readonly finding: string;

  constructor(url: string, object: string, problem: string, cause: unknown) {
    const finding = `The object ${object} in ${url} ${problem}`;
    const restore = `run \`${command("status", url)} --verify\`, and restore one of its periods`;
    super("BUCKET_DAMAGED", `${finding}. ${damageAdvice(object, restore)}`, { cause });
    this.object = object;
    this.finding = finding;
  }

  /** Applications know this error by the name of the public class. */
  override get name(): string {
    return "RingletError";
  }
}

export const damaged = (
  url: string,
  name: string,
  problem: "is missing" | "has been changed" | "is missing or has been changed",
  cause?: unknown,
): RingletError => new DamagedObject(url, name, problem, cause);

/** Resolves to undefined for a damaged object, so that old history blocks no start or cleanup. */
export const unlessDamaged = <T>(reading: Promise<T>): Promise<T | undefined> =>
  reading.catch((error) => {
    if (!hasCode(error, "BUCKET_DAMAGED")) throw error;
    return undefined;
  });

/** Returns the sentence of an error that names the damaged object, without the advice. */
export const damageOf = (error: unknown): string =>
  error instanceof DamagedObject ? error.finding : messageOf(error).replace(/\.$/, "");

/** Returns the message of damaged() for the output of a verification, which lists the periods. */
export const verifiedDamage = (error: RingletError): string =>
  error instanceof DamagedObject
    ? `${error.finding}. ${damageAdvice(error.object, "restore one of the restorable times below")}`
    : error.message;

const LOSSES = {
  damaged: "objects in it were deleted or changed, and the repair did not finish",
  replaced: "its objects were deleted, and another process has written to it since",
  gone: "the bucket or directory no longer exists",
};

export const unrepaired = (url: string, loss: keyof typeof LOSSES): RingletError =>
  new RingletError(
    "BUCKET_UNSAVED",
    `The node has stopped, but ${url} may lack its last writes or all its data, because ${LOSSES[loss]}. Nothing was overwritten. Put the original objects back if you can, and run \`${command("status", url)} --verify\` to see what can be restored.`,
  );

/** `time` is the last one that can be restored. */
export const openGap = (url: string, time: number, { writer }: RecordHeader): RingletError =>
  new RingletError(
    "BUCKET_GAP",
    `${url} lacks any writes after ${timeText(time)}, because ${writer.description} has not completed a snapshot since then. Nothing was restored. If the node or cluster is running, wait until its backup is current, and try again. To get the data without the later writes, run \`ringlet bucket restore\` with --at ${timeText(time)}`,
  );

/** `problem` is a sentence that names what the result would lack, and `remedy` how to get it. */
/** Says that loading a bucket does not give the data that its writer had at a time. */
export const mismatchText = (url: string, time: number): string =>
  `The data in ${url} does not match the digest that its writer computed at ${timeText(time)}, so keys are missing or wrong`;

export const MISMATCH_ADVICE =
  "If the writer is still running, it has the correct data: back it up with `ringlet snapshot export`. Otherwise restore an earlier time with --at. Report the fault.";

export const mismatch = (url: string, time: number): RingletError =>
  new RingletError("VERIFICATION_FAILED", `${mismatchText(url, time)}. ${MISMATCH_ADVICE}`);

export const partialRestore = (problem: string, remedy: string): RingletError =>
  new RingletError(
    "BUCKET_PARTIAL",
    `${problem} Nothing was restored. ${remedy} To restore only the rest, add --allow-partial`,
  );

export const foreign = (url: string, name: string): RingletError =>
  new RingletError(
    "BUCKET_FOREIGN",
    `${url} holds objects that are not Ringlet's, such as ${JSON.stringify(name)}. Nothing was written. Use a prefix or directory that is empty.`,
  );

export const notEmpty = (url: string): RingletError =>
  new RingletError(
    "BUCKET_NOT_EMPTY",
    `${url} already holds Ringlet's data, which was not overwritten. Restore into a new prefix.`,
  );

export const overtakenRestore = (url: string): RingletError =>
  new RingletError(
    "BUCKET_NOT_EMPTY",
    `Another process is writing to ${url}, so this restore has stopped. Restore into a new prefix.`,
  );

export const otherDataset = (url: string, { writer, time }: RecordHeader): RingletError =>
  new RingletError(
    "BUCKET_DATASET",
    `${url} holds the data of another node or cluster, last written by ${writer.description} at ${timeText(time)}. Nothing was written. Use a new prefix. If this node has lost its data, get it back with \`${command("restore", url)} --to <new prefix>\`, and start with that prefix.`,
  );

export const notAHome = (url: string, { writer }: RecordHeader): RingletError =>
  new RingletError(
    "BUCKET_ROLE",
    `${url} is the backup of ${writer.description}, so it cannot be the home of a node without a data directory. Nothing was written. Give the node its data directory, or run \`${command("restore", url)} --to <new prefix>\` and start with that prefix.`,
  );

export const notABackup = (url: string, { writer }: RecordHeader): RingletError =>
  new RingletError(
    "BUCKET_ROLE",
    `${url} is the home of ${writer.description}, so it cannot take a backup. Nothing was written. Use a new prefix for the backup, or start without a data directory to use the home's data.`,
  );

export const unfinishedRestore = (url: string, head: RecordHeader): RingletError =>
  new RingletError(
    "BUCKET_ROLE",
    isImport(head)
      ? `${url} holds an unfinished import of Redis's files by ${head.writer.description}. Nothing was written. To repeat the import, start a node without a data directory that has those files in its dir. To start empty, use a new prefix.`
      : `${url} is the target of a restore by ${head.writer.description} that has not finished. Nothing was written. Wait for it, or run the restore again.`,
  );

/** The reason with which a session is cancelled when its work is no longer needed. */
export const stopped = (): RingletError =>
  new RingletError("CLOSED", "The use of the bucket has ended.");
