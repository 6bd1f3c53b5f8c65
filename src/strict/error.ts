/**
 * Why strict databases have not done what a client wanted. The message is the error reply, with its code word: clients of Redis Cluster send a command
 * again by themselves at CLUSTERDOWN, so that stands only in front of what was not run.
 */
import { RingletError } from "../base/errors.ts";
import { UNKNOWN } from "../base/outcome-texts.ts";

export class StrictError extends RingletError {}

/** There is no majority, and nothing of the command is in a log. */
export const notRun = (why: string): StrictError =>
  new StrictError("STRICT_OFFLINE", `CLUSTERDOWN ${why}; the command was not run`);

/** A leader has got it, and has not said what became of it. `writes`: false where that changes nothing. */
export const notAnswered = (why: string, writes: boolean): StrictError =>
  writes
    ? new StrictError("STRICT_OUTCOME_UNKNOWN", `UNKNOWN CLUSTERDOWN ${why}${UNKNOWN}`)
    : new StrictError("STRICT_OFFLINE", `CLUSTERDOWN ${why}; nothing was changed`);

/** A script holds the strict databases up, or SCRIPT KILL cannot abort it. `text`: the reply. */
export const busy = (text: string): StrictError => new StrictError("STRICT_BUSY", text);

/** A write is in the log after a script that is taking too long. */
export const queuedAfterScript = (): StrictError =>
  new StrictError(
    "STRICT_OUTCOME_UNKNOWN",
    `UNKNOWN BUSY a script is running, and the command may run after it${UNKNOWN}`,
  );

/** It was run, and this member has come to the state behind it without the reply. */
export const replyLost = (): StrictError =>
  new StrictError(
    "STRICT_REPLY_LOST",
    "DONE the command was run, but its reply is lost, because this member had to copy the state",
  );
