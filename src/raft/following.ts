/** What a member does with what its leader sends: its log becomes the leader's. */
import type { Snapshot } from "./entry.ts";
import type { Log } from "./log.ts";
import type { Message, MessageBody } from "./message.ts";

export type LeaderMessage = Extract<Message, { type: "append" | "heartbeat" | "snapshot" }>;

export interface Followed {
  /** True only when the log is durable as it is now. */
  readonly answer: MessageBody;
  /** The log begins anew behind this one. */
  readonly restored?: Snapshot;
}

export function takeFromLeader(log: Log, message: LeaderMessage): Followed {
  switch (message.type) {
    case "append":
      return { answer: append(log, message) };
    case "heartbeat":
      log.commit(message.committed);
      return { answer: { type: "alive", round: message.round } };
    case "snapshot": {
      const isRestored = takeOver(log, message.snapshot);
      const answer = { type: "appended", matches: log.committed } as const;
      return isRestored ? { answer, restored: message.snapshot } : { answer };
    }
  }
}

function append(
  log: Log,
  { previous, entries, committed }: Extract<Message, { type: "append" }>,
): MessageBody {
  // What is committed is the same everywhere, whether it is still in the log or not.
  log.check(previous);
  const known = Math.max(0, log.committed - previous.index);
  if (known === 0 && !log.holds(previous)) {
    const hint = log.latestUpTo(previous.index, previous.term);
    return { type: "mismatch", previous: previous.index, hint };
  }
  log.append(known === 0 ? entries : entries.slice(known));
  const matches = Math.max(previous.index + entries.length, log.committed);
  log.commit(Math.min(committed, matches));
  return { type: "appended", matches };
}

/** Whether the state that lies here for a snapshot takes the place of the log. */
function takeOver(log: Log, snapshot: Snapshot): boolean {
  if (snapshot.at.index <= log.committed) return false;
  if (log.holds(snapshot.at)) {
    log.commit(snapshot.at.index);
    return false;
  }
  log.restore(snapshot);
  return true;
}
