// Classifies the commands of an edge node by whether they can be retried after a disconnect.

import { READ_COMMANDS } from "../base/generated/commands.ts";
import type { Waiter } from "../client/pipelined-client.ts";

/**
 * How a command is handled if the connection is lost before its reply arrives.
 * - read: sent again, because it changes nothing.
 * - write: sent again with the same sequence number, but only to the same member process.
 * - connection: fails, because it refers to the state of the lost connection.
 */
export type RequestKind = "read" | "write" | "connection";

/** Commands that are not in this set are treated as writes. */
const READS: ReadonlySet<string> = new Set(READ_COMMANDS);

/** A command that is waiting for its reply. */
export class EdgeRequest {
  /** The encoded command. It is encoded up front because the caller may modify the arguments. */
  readonly bytes: Uint8Array;
  readonly kind: RequestKind;
  readonly answered: Waiter["answered"];
  readonly failed: Waiter["failed"];
  readonly long: Waiter["long"];
  readonly confirmations: Waiter["confirmations"];
  /** When to stop waiting for a connection, in ms of Runtime.monotonic(). May be Infinity. */
  readonly deadline: number;
  /** True if the command has been sent at least once, so a write may have been applied. */
  wasSent = false;
  /** The sequence number by which the member deduplicates a write. */
  number: number | undefined;

  /** `name` is the command name, in any letter case. */
  constructor(name: string, bytes: Uint8Array, waiter: Waiter, deadline: number) {
    this.bytes = bytes;
    this.kind = kindOf(name.toLowerCase());
    this.answered = waiter.answered;
    this.failed = waiter.failed;
    this.long = waiter.long;
    this.confirmations = waiter.confirmations;
    // Subscriptions end with their connection.
    if (waiter.confirmations !== undefined) this.kind = "connection";
    this.deadline = deadline;
  }
}

function kindOf(name: string): RequestKind {
  if (name === "ringlet") return "connection";
  return READS.has(name) ? "read" : "write";
}
