/**
 * The errors of commands that the strict databases could not complete. Each message is the error
 * reply, including its prefix. Redis Cluster clients retry automatically on CLUSTERDOWN, so a reply
 * starts with that word only if the command had no effect.
 */
import { RingletError } from "../base/errors.ts";
import { tooLongForLink } from "../base/link-size-texts.ts";
import { ABANDONED, UNKNOWN } from "../base/outcome-texts.ts";

export class StrictError extends RingletError {}

/** The error for a command that never entered a log, for example because there is no quorum. */
export const notRun = (why: string): StrictError =>
  new StrictError("STRICT_OFFLINE", `CLUSTERDOWN ${why}; the command was not run`);

/**
 * The error for a command that was sent to a leader and has no known result. `writes` is false for
 * a read-only command, which is safe to retry.
 */
export const notAnswered = (why: string, writes: boolean): StrictError =>
  writes
    ? new StrictError("STRICT_OUTCOME_UNKNOWN", `UNKNOWN CLUSTERDOWN ${why}${UNKNOWN}`)
    : new StrictError("STRICT_OFFLINE", `CLUSTERDOWN ${why}; nothing was changed`);

/** The error for a command that was never sent, because its client had given up on it. */
export const abandoned = (): StrictError => new StrictError("STRICT_OFFLINE", ABANDONED);

/** The error for a proposal that does not fit into a message between members. */
export const tooLong = (bytes: number, limitBytes: number): StrictError =>
  new StrictError("TOO_LONG", `ERR ${tooLongForLink(bytes, limitBytes)}`);

export const SLOTS_MOVED = "TRYAGAIN the slots of this shard have changed; the command was not run";

/** The error for a proposal that was routed under another version of the shard's slots. */
export const slotsMoved = (): StrictError => new StrictError("STRICT_SLOTS_MOVED", SLOTS_MOVED);

export const isSlotsMoved = (error: unknown): boolean =>
  error instanceof StrictError && error.code === "STRICT_SLOTS_MOVED";

/**
 * The error while a script blocks the strict databases or SCRIPT KILL fails. `text` is the reply.
 */
export const busy = (text: string): StrictError => new StrictError("STRICT_BUSY", text);

/** The error for a write that may be in the log after a script that is taking too long. */
export const queuedAfterScript = (): StrictError =>
  new StrictError(
    "STRICT_OUTCOME_UNKNOWN",
    `UNKNOWN BUSY a script is running, and the command may run after it${UNKNOWN}`,
  );

/** The error for a command that ran, but whose entry this member skipped by copying a state. */
export const replyLost = (): StrictError =>
  new StrictError(
    "STRICT_REPLY_LOST",
    "DONE the command was run, but its reply is lost, because this member had to copy the state",
  );

/** The error for a command that ran after the replies of its pipeline had reached the limit. */
export const replyDropped = (limitBytes: number): StrictError =>
  new StrictError(
    "STRICT_REPLY_LOST",
    `DONE the command was run, but its reply is lost, because the replies of its pipeline exceeded ${limitBytes} bytes; send fewer commands at once, or raise --output-limit`,
  );
