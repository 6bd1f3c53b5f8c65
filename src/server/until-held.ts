// A client of a cluster that waits until others hold what it has written: see write-holders.ts.

import type { LaterReply, LateWrite } from "../engine/kernel-driver.ts";
import type { SessionCall } from "./session-command.ts";
import { WaitingClient } from "./waiting.ts";
import type { Asking } from "./write-holders.ts";

export interface ReplicationTarget {
  readonly onDisk: boolean;
  /** So many others are to hold it. */
  readonly others: number;
  /** 0: for ever. */
  readonly timeoutMs: number;
  /** Resolves when this node has what it is to have; left out: it has. */
  readonly here?: Promise<void> | undefined;
  /** Writes the answer. */
  readonly write: (others: number) => LateWrite;
}

/** Has a client of a cluster wait until enough others hold what it has written last, or the time is over. */
export function untilHeld(call: SessionCall, request: ReplicationTarget): LaterReply {
  const { host, session } = call;
  const { clients, runtime } = host;
  let isHere = request.here === undefined;
  let waiting: WaitingClient | undefined;
  const write: LateWrite = (reply) => request.write(asking.others)(reply);
  const look = () => {
    const isEnough = asking.others >= request.others && (request.others !== 0 || asking.isHeard);
    if (isHere && isEnough) waiting?.answer(write);
  };
  const asking: Asking = host.ring!.holders.ask(session, request.onDisk, look);
  waiting = new WaitingClient({
    clients,
    runtime,
    id: session.facts.id,
    timeoutMs: request.timeoutMs,
    timedOut: write,
    ended: () => asking.end(),
  });
  void request.here?.then(() => {
    isHere = true;
    look();
  });
  look();
  return waiting.reply;
}
