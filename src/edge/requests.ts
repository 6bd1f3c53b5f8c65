// What becomes of a command when its connection is lost before the reply has come.

import { READ_COMMANDS } from "../base/generated/commands.ts";
import type { Waiter } from "../client/pipelined-client.ts";

/**
 * - read: it is sent again, since it changes nothing.
 * - write: it is sent again under its number to the run of the member that it was sent to, and to no other.
 * - connection: it asks for something of the connection, which is gone with that.
 */
export type RequestKind = "read" | "write" | "connection";

/** Any other command is taken for a write. */
const READS: ReadonlySet<string> = new Set(READ_COMMANDS);

/** A command whose caller waits for the reply. */
export class EdgeRequest {
  /** As it is written: what it is made of may change meanwhile. */
  readonly bytes: Uint8Array;
  readonly kind: RequestKind;
  readonly answered: Waiter["answered"];
  readonly failed: Waiter["failed"];
  readonly long: Waiter["long"];
  readonly confirmations: Waiter["confirmations"];
  /** Until when it waits for a connection, in ms of Runtime.monotonic(); may be Infinity. */
  readonly deadline: number;
  /** Whether it has ever left: a write may have been run then. */
  wasSent = false;
  /** Of a write that the member remembers. */
  number: number | undefined;

  /** `name`: that of the command, in any case. */
  constructor(name: string, bytes: Uint8Array, waiter: Waiter, deadline: number) {
    this.bytes = bytes;
    this.kind = kindOf(name.toLowerCase());
    this.answered = waiter.answered;
    this.failed = waiter.failed;
    this.long = waiter.long;
    this.confirmations = waiter.confirmations;
    // What the connection has subscribed to is gone with it.
    if (waiter.confirmations !== undefined) this.kind = "connection";
    this.deadline = deadline;
  }
}

function kindOf(name: string): RequestKind {
  if (name === "ringlet") return "connection";
  return READS.has(name) ? "read" : "write";
}
