/** Records every request and reply as the clients observed them. */
import type { ConsistencyLevel } from "../cluster/quorum/levels.ts";
import { isError, type Reply } from "./client/replies.ts";

/**
 * The outcome of an operation:
 * - "ok": the operation succeeded.
 * - "fail": the reply says that the operation had no effect.
 * - "unknown": the operation may have taken effect, or may still do so.
 */
export type Outcome = "ok" | "fail" | "unknown";

export interface Operation {
  readonly id: number;
  /** The client, its connection number, and the node that received the request. */
  readonly client: string;
  readonly connection: number;
  readonly node: string;
  readonly datacenter: string;
  /** The consistency levels of the connection. */
  readonly read: ConsistencyLevel;
  readonly write: ConsistencyLevel;
  readonly command: readonly string[];
  /** The simulated time at which the request was sent, in ms. */
  readonly invokedMs: number;
  /**
   * The time at which the reply arrived or the client gave up. Undefined if the operation is still
   * pending.
   */
  readonly endedMs: number | undefined;
  readonly outcome: Outcome;
  readonly reply: Reply | undefined;
  /** The reason that the client gave up: a lost connection or a timeout. */
  readonly givenUp: "lost" | "waited" | undefined;
}

/** A handle for recording the outcome of a pending operation. */
export interface OpenOperation {
  readonly operation: Operation;
  answer(reply: Reply): void;
  giveUp(why: "lost" | "waited"): void;
}

/** All operations of a run, ordered by start time. */
export class History {
  readonly operations: Operation[] = [];
  readonly #now: () => number;

  /** `now` returns the simulated time in ms. */
  constructor(now: () => number) {
    this.#now = now;
  }

  begin(
    facts: Pick<Operation, "client" | "connection" | "node" | "datacenter" | "read" | "write">,
    command: readonly string[],
  ): OpenOperation {
    const { client, connection, node, datacenter, read, write } = facts;
    const operation: { -readonly [F in keyof Operation]: Operation[F] } = {
      id: this.operations.length,
      client,
      connection,
      node,
      datacenter,
      read,
      write,
      command,
      invokedMs: this.#now(),
      endedMs: undefined,
      outcome: "unknown",
      reply: undefined,
      givenUp: undefined,
    };
    this.operations.push(operation);
    return {
      operation,
      answer: (reply) => {
        operation.endedMs = this.#now();
        operation.reply = reply;
        operation.outcome = isError(reply) ? outcomeOfError(reply.error) : "ok";
      },
      giveUp: (why) => {
        operation.endedMs = this.#now();
        operation.givenUp = why;
      },
    };
  }
}

/** Classifies an error reply. The outcome is "fail" only if the text rules out any effect. */
export function outcomeOfError(text: string): Outcome {
  if (PARTLY.some((part) => text.includes(part))) return "unknown";
  return isAboutData(text) || SURE_FAILURES.some((part) => text.includes(part))
    ? "fail"
    : "unknown";
}

/** Returns true for an error that a healthy cluster returns because of what a key contains. */
export function isAboutData(text: string): boolean {
  return DATA_ERRORS.some((part) => text.includes(part));
}

const DATA_ERRORS = [
  "WRONGTYPE",
  "NOGROUP",
  "BUSYGROUP",
  "not an integer",
  "not a valid float",
  "no such key",
  "a key that doesn't exist",
  "index out of range",
  "requires the key to exist",
];

/** Fragments of errors that mean the operation did or may have taken effect, fully or partly. */
const PARTLY = ["unknown", "have been written"];
/** Fragments of errors that mean the operation definitely had no effect. */
const SURE_FAILURES = [
  "Failed to achieve Quorum",
  "Peer Node is not connected",
  "Peer Node refused connection",
  "EXECABORT",
  "nothing was",
];

/** Counts error replies by their text, ignoring any numbers in it. */
export function countErrors(operations: readonly Operation[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { reply } of operations) {
    if (!isError(reply)) continue;
    const text = reply.error.replaceAll(/\d+/g, "N");
    counts.set(text, (counts.get(text) ?? 0) + 1);
  }
  return counts;
}

/** Counts the successful FLUSHALL commands. */
export function countFlushes(operations: readonly Operation[]): number {
  return operations.filter(({ command, outcome }) => command[0] === "FLUSHALL" && outcome === "ok")
    .length;
}
