// Blocks a client until enough replicas have its writes, for WAIT and WAITAOF in a cluster. See
// write-holders.ts.

import type { LaterReply, LateWrite } from "../engine/kernel-driver.ts";
import type { SessionCall } from "./session-command.ts";
import { WaitingClient } from "./waiting.ts";
import type { ReplicaPoll } from "./write-holders.ts";

export interface ReplicationTarget {
  readonly onDisk: boolean;
  /** The number of other members that must have the write. */
  readonly others: number;
  /** The timeout in ms. 0 waits forever. */
  readonly timeoutMs: number;
  /** Resolves when this node meets its own part of the target. Omitted if it already does. */
  readonly here?: Promise<void> | undefined;
  /** Returns true if the client also waits for this node to receive the write. */
  readonly awaitsLocal?: () => boolean;
  /** Writes the reply, given how many other members have the write, and whether this node does. */
  readonly write: (others: number, isHeldLocally: boolean) => LateWrite;
}

/** Blocks the client until enough other members have its writes, or until the timeout. */
export function untilHeld(call: SessionCall, request: ReplicationTarget): LaterReply {
  const { host, session } = call;
  const { clients, runtime } = host;
  let isHere = request.here === undefined;
  let waiting: WaitingClient | undefined;
  const { holders } = host.ring!;
  const others = () => Math.min(...polls.map((poll) => poll.others));
  const isHeldLocally = () => polls.every((poll) => poll.isHeldLocally);
  const write: LateWrite = (reply) => request.write(others(), isHeldLocally())(reply);
  const look = () => {
    if (!isHere || others() < request.others) return;
    if (request.others === 0 && !polls.every((poll) => poll.hasAllResponses)) return;
    if (request.awaitsLocal?.() && !isHeldLocally()) return;
    waiting?.answer(write);
  };
  const polls: ReplicaPoll[] = holders.ask(session, request.onDisk, look);
  waiting = new WaitingClient({
    clients,
    runtime,
    id: session.facts.id,
    timeoutMs: request.timeoutMs,
    timedOut: write,
    ended: () => {
      for (const poll of polls) poll.end();
    },
  });
  void request.here?.then(() => {
    isHere = true;
    look();
  });
  look();
  return waiting.reply;
}
