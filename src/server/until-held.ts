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
  /** Writes the reply, given the number of other members that have the write. */
  readonly write: (others: number) => LateWrite;
}

/** Blocks the client until enough other members have its last write, or until the timeout. */
export function untilHeld(call: SessionCall, request: ReplicationTarget): LaterReply {
  const { host, session } = call;
  const { clients, runtime } = host;
  let isHere = request.here === undefined;
  let waiting: WaitingClient | undefined;
  const write: LateWrite = (reply) => request.write(poll.others)(reply);
  const look = () => {
    const isEnough =
      poll.others >= request.others && (request.others !== 0 || poll.hasAllResponses);
    if (isHere && isEnough) waiting?.answer(write);
  };
  const poll: ReplicaPoll = host.ring!.holders.ask(session, request.onDisk, look);
  waiting = new WaitingClient({
    clients,
    runtime,
    id: session.facts.id,
    timeoutMs: request.timeoutMs,
    timedOut: write,
    ended: () => poll.end(),
  });
  void request.here?.then(() => {
    isHere = true;
    look();
  });
  look();
  return waiting.reply;
}
