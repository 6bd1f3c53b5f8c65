// Tracks the keys of the reads that a ring member's kernel forwards as a run. This does for the whole
// run what the dispatcher and the Tracker do for each command.

import type { RespWriter } from "../../codec/resp-writer.ts";
import type { LaterReply, LateWrite } from "../../engine/kernel-driver.ts";
import type { Tracker } from "./tracker.ts";
import type { Tracking } from "./tracking.ts";

export interface TrackedRun {
  readonly tracking: Tracking;
  readonly tracker: Tracker;
  readonly client: { push(write: (push: RespWriter) => void): void };
  readonly keys: readonly string[];
  /** Sends the reads once `ready` has resolved. */
  send(ready: Promise<void> | undefined): LaterReply;
}

/** Returns the replies, followed by the invalidations that have arrived during the reads. */
export function runTracked({ tracking, tracker, client, keys, send }: TrackedRun): LaterReply {
  const { pending } = tracker;
  const track = () => {
    tracking.catchUp();
    // Earlier invalidations precede the replies, so that they do not discard the values in them.
    if (!pending.isEmpty) client.push((push) => pending.release(push));
    pending.heldBy++;
    for (const key of keys) tracking.addKey(tracker, key);
  };
  const thenRelease = (write: LateWrite): LateWrite => {
    const { rest, unrun } = write;
    const part = (reply: RespWriter) => {
      write(reply);
      if (rest !== undefined) return;
      tracking.catchUp();
      pending.heldBy--;
      pending.release(reply);
    };
    const next = () => rest!.next().then(thenRelease);
    return Object.assign(part, { unrun, rest: rest && { ...rest, next } });
  };
  tracking.catchUp();
  const { reports } = tracking;
  const visible = reports?.isSpreading ? reports.untilVisible(keys, tracker.needed) : undefined;
  if (visible === undefined) track();
  return send(visible?.then(track)).then(thenRelease);
}
