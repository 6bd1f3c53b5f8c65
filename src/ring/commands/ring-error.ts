// What goes wrong with commands in a ring, as errors with codes and as the text that clients get.

import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import { UNKNOWN } from "../../base/outcome-texts.ts";
import { errorText } from "../../engine/error-text.ts";
import { memberName } from "../placement/member.ts";
import type { Member } from "../placement/topology.ts";

/** The text of an error reply, its code word first. */
export function ringErrorText(error: RingletError): string {
  return HAS_CODE_WORD.has(error.code) ? error.message : `ERR ${error.message}`;
}

/** Returns the text of the error reply for anything that a command threw. Logs unexpected errors. */
export function failureText(error: unknown, command: string, log: Logger): string {
  return error instanceof RingletError ? ringErrorText(error) : errorText(error, { command, log });
}

/** Signals that another member is the executor, and is reached through `via`. Nothing was done. */
export class HeldElsewhere extends RingletError {
  readonly via: Member;

  constructor(via: Member) {
    super("NOT_HERE", "Dynomite: another member is the executor of the keys; nothing was done");
    this.via = via;
  }
}

/** Errors whose message begins with a code word of Redis already. */
const HAS_CODE_WORD: ReadonlySet<string> = new Set([
  "NOT_COORDINATING",
  "OUT_OF_MEMORY",
  "SERVER_TROUBLE",
  "TRANSACTION_REFUSED",
]);

/** This node may not coordinate now; nothing was done. `text`: with its code word. */
export const notCoordinating = (text: string): RingletError =>
  new RingletError("NOT_COORDINATING", text);

/** The node that was to run a request cannot; nothing was done, and another one may be asked. */
export const notHere = (why: string): RingletError =>
  new RingletError("NOT_HERE", `Dynomite: ${why}; nothing was done`);

const SERVER_SAYS = "the node that was asked, or the server behind it, says: ";

/** The same where its store, or the server behind it, has said why, its code word first. */
export const refusedByServer = (says: string): RingletError => notHere(`${SERVER_SAYS}${says}`);

/**
 * What that has said, of such an error, which may have come from another node; undefined for any
 * other.
 */
export function saidByServer({ message }: Error): string | undefined {
  const start = message.indexOf(SERVER_SAYS);
  if (start < 0) return undefined;
  return message.slice(start + SERVER_SAYS.length, message.lastIndexOf("; nothing was done"));
}

/** No replica can do it, and this is what the server behind one of them says. */
export const allRefuse = (says: string): RingletError => new RingletError("SERVER_TROUBLE", says);

/** A write was sent to its executor, and whether it was run cannot be found out. */
export const outcomeUnknown = (why: string): RingletError =>
  new RingletError("OUTCOME_UNKNOWN", `Dynomite: ${why}${UNKNOWN}`);

/** A read has had no answer in time. */
export const noAnswer = (timeoutMs: number): RingletError =>
  new RingletError(
    "NO_ANSWER",
    `Peer: Peer Node refused connection (no replica has answered within ${timeoutMs} ms)`,
  );

/** A range of keys that nobody answers for: `replicas` are those who hold it. */
export const rangeUnreachable = (replicas: readonly Member[]): RingletError =>
  new RingletError(
    "RANGE_UNREACHABLE",
    `Dynomite: a part of the keys cannot be reached, so the reply would be incomplete: none of ${replicas.map(memberName).join(", ")} answers now`,
  );

/** A Dynomite node holds a replica, and what was asked cannot be had with it; nothing was done. */
export const notWithDnode = (why: string): RingletError =>
  new RingletError(
    "VERSION_1_PEER",
    `Dynomite: a Dynomite node holds a replica, and ${why}; nothing was done`,
  );

/** Keys that a transaction cannot have together. */
export function crossOwnerTransaction(hasHashTag: boolean): RingletError {
  return new RingletError(
    "CROSS_OWNER",
    `Dynomite: the keys of a transaction, watched ones included, must belong to the same owners; ${remedy(hasHashTag)}`,
  );
}

/** A command over all owners in a transaction, which one executor runs. */
export const notInTransaction = (command: string): RingletError =>
  new RingletError(
    "NOT_IN_TRANSACTION",
    `Dynomite: '${command}' works on all owners and cannot be part of a transaction, which one of them runs`,
  );

/** Keys that one node cannot work on at once. `hasHashTag`: whether the cluster has one. */
export function crossOwner(command: string, hasHashTag: boolean): RingletError {
  if (command.startsWith("eval")) {
    const text = "Keys in the script cannot span multiple nodes";
    return new RingletError("CROSS_OWNER", `Dynomite: ${text} (${remedy(hasHashTag)})`);
  }
  return new RingletError(
    "CROSS_OWNER",
    `Dynomite: keys of '${command}' belong to different owners and the command cannot be split; ${remedy(hasHashTag)}`,
  );
}

function remedy(hasHashTag: boolean): string {
  const tag = "give them a common hash tag, as in {user1}:a {user1}:b";
  return hasHashTag ? tag : `set hash_tag to {} on all nodes, and ${tag}`;
}
