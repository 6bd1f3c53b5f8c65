/** The follower side of log replication: makes the local log match the leader's. */
import type { Snapshot } from "./entry.ts";
import type { Log } from "./log.ts";
import type { Message, MessageBody } from "./message.ts";

export type LeaderMessage = Extract<Message, { type: "append" | "heartbeat" | "snapshot" }>;

export interface Followed {
  /** The response to the leader. It must not be sent before the current log is durable. */
  readonly answer: MessageBody;
  /** Set if this snapshot has replaced the log. */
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
  // Committed entries are identical on all members, even if they have been compacted here.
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

/** Handles a snapshot whose data has arrived. Returns true if the snapshot replaces the log. */
function takeOver(log: Log, snapshot: Snapshot): boolean {
  if (snapshot.at.index <= log.committed) return false;
  if (log.holds(snapshot.at)) {
    log.commit(snapshot.at.index);
    return false;
  }
  log.restore(snapshot);
  return true;
}
