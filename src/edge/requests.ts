// Classifies the commands of a remote client by whether they can be retried after a disconnect.

import { RingletError } from "../base/errors.ts";
import { READ_COMMANDS } from "../base/generated/commands.ts";
import type { CommandArgument, Waiter } from "../client/pipelined-client.ts";
import { mayBlock } from "../client/shared-commands.ts";

/**
 * How a command is handled if the connection is lost before its reply arrives.
 * - read: sent again, because it changes nothing.
 * - write: sent again if it has a sequence number that the member recognizes.
 * - transaction: fails with OUTCOME_UNKNOWN, because members do not deduplicate transactions.
 * - connection: fails, because it refers to the state of the lost connection.
 */
export type RequestKind = "read" | "write" | "transaction" | "connection";

/** Commands that are not in this set are treated as writes. */
const READS: ReadonlySet<string> = new Set(READ_COMMANDS);

export const SCRIPT = /^(?:eval|evalsha|fcall)(?:_ro)?$/i;

/**
 * How long a connection waits for a reply from a member that answers other connections, in ms.
 * The time of a read exceeds the wait for a quorum, and that of a script exceeds its time limit.
 */
export const PATIENCE_MS = { read: 8000, other: 30_000, script: 150_000 } as const;
/** The slowest upload that is not mistaken for silence. */
const MIN_BYTES_PER_MS = 16;

/** A command, or a transaction, that is waiting for its reply. */
export class EdgeRequest {
  /** The commands. They are encoded up front because the caller may modify the arguments. */
  readonly encoded: readonly Uint8Array[];
  /** The total size of the encoded commands. */
  readonly bytes: number;
  readonly kind: RequestKind;
  /** True if the member may delay the reply, and all later replies, for any length of time. */
  readonly mayBlock: boolean;
  /** True if one of the commands runs a script. */
  readonly hasScript: boolean;
  readonly answered: Waiter["answered"];
  readonly failed: Waiter["failed"];
  readonly long: Waiter["long"];
  readonly confirmations: Waiter["confirmations"];
  /** When to stop waiting for a connection, in ms of Runtime.monotonic(). May be Infinity. */
  readonly deadline: number;
  /** The same limit on the fake clock of a test. Infinity if the call was made in real time. */
  readonly fakeDeadline: number;
  /** How often the command has been sent. Unless this is 0, a write may have been applied. */
  sendings = 0;
  /** The sequence number by which the member deduplicates a write. */
  number: number | undefined;

  constructor(
    commands: readonly (readonly CommandArgument[])[],
    encoded: readonly Uint8Array[],
    waiter: Waiter,
    deadline: number,
    fakeDeadline: number,
  ) {
    const command = commands[0]!;
    const name = String(command[0]).toLowerCase();
    this.hasScript = commands.some(([first]) => SCRIPT.test(String(first)));
    this.encoded = encoded;
    this.bytes = encoded.reduce((sum, { length }) => sum + length, 0);
    this.kind = kindOf(name);
    this.mayBlock = mayBlock(name, command);
    this.answered = waiter.answered;
    this.failed = waiter.failed;
    this.long = waiter.long;
    this.confirmations = waiter.confirmations;
    // Subscriptions end with their connection.
    if (waiter.confirmations !== undefined) this.kind = "connection";
    this.deadline = deadline;
    this.fakeDeadline = fakeDeadline;
  }

  /** See StreamLoad.patienceMs. The time doubles with each attempt, so that a slow read succeeds. */
  get patienceMs(): number {
    if (this.mayBlock) return Number.POSITIVE_INFINITY;
    const ms = PATIENCE_MS[this.hasScript ? "script" : this.kind === "read" ? "read" : "other"];
    return ms * 2 ** (this.sendings - 1) + this.bytes / MIN_BYTES_PER_MS;
  }
}

function kindOf(name: string): RequestKind {
  if (name === "ringlet") return "connection";
  if (name === "multi") return "transaction";
  return READS.has(name) || name === "watch" ? "read" : "write";
}

export const outcomeUnknown = (cause: RingletError): RingletError =>
  new RingletError(
    "OUTCOME_UNKNOWN",
    `the write may or may not have been applied (${cause.message}): read the data before you retry`,
    { cause },
  );
