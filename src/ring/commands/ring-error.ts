// The errors of commands in a ring, and the error replies that clients get for them.

import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import { UNKNOWN } from "../../base/outcome-texts.ts";
import { memberName } from "../../cluster/placement/member.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import { errorText } from "../../engine/error-text.ts";
import { RingRefusal } from "../../store/command.ts";
import type { OutOfMemory } from "../../store/embedded-store.ts";

/** Returns the text of an error reply, starting with its error code. */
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

/** The errors whose message already starts with a Redis error code. */
const HAS_CODE_WORD: ReadonlySet<string> = new Set([
  "NOT_COORDINATING",
  "OUT_OF_MEMORY",
  "SEARCH_FAILED",
  "SERVER_TROUBLE",
  "TRANSACTION_REFUSED",
]);

/**
 * This node may not coordinate requests now, and nothing was done. `text` starts with an error
 * code.
 */
export const notCoordinating = (text: string): RingletError =>
  new RingletError("NOT_COORDINATING", text);

/** The target node cannot run a request. Nothing was done, so another node may be asked. */
export const notHere = (why: string): RingletError =>
  new RingletError("NOT_HERE", `Dynomite: ${why}; nothing was done`);

/** A write was not started by the time that its sender has set. The sender may send it again. */
export const tooLate = (): RingletError =>
  new RingletError(
    "TOO_LATE",
    "Dynomite: the write reached its executor too late; nothing was done",
  );

/** Like tooLate(), if the executor has just run a slow script. */
export const afterSlowScript = (): RingletError =>
  new RingletError(
    "AFTER_SLOW_SCRIPT",
    "Dynomite: the executor was busy with slow scripts; nothing was done",
  );

const SERVER_SAYS = "the node that was asked, or the server behind it, says: ";

/** Like notHere(), with the error reply of the node's store or backend as the reason. */
export const refusedByServer = (says: string): RingletError => notHere(`${SERVER_SAYS}${says}`);

/** Like refusedByServer(), for a store whose memory or disk is full. */
export const refusedForMemory = ({ code, message }: OutOfMemory): RingletError =>
  refusedByServer(`${code} ${message}`);

/**
 * Returns the reason of a refusedByServer() error, which may have come from another node. Returns
 * undefined for any other error.
 */
export function saidByServer({ message }: Error): string | undefined {
  const start = message.indexOf(SERVER_SAYS);
  if (start < 0) return undefined;
  return message.slice(start + SERVER_SAYS.length, message.lastIndexOf("; nothing was done"));
}

/** No replica can run a request. `says` is the error reply of one replica's store or backend. */
export const allRefuse = (says: string): RingletError => new RingletError("SERVER_TROUBLE", says);

/** A write was sent to its executor, and it is unknown whether the write ran. */
export const outcomeUnknown = (why: string): RingletError =>
  new RingletError("OUTCOME_UNKNOWN", `Dynomite: ${why}${UNKNOWN}`);

/** A read timed out. The error names the broken or slow links of `port`. */
export function noAnswer(timeoutMs: number, port?: Pick<RingPort, "withBadLinks">): RingletError {
  const text = `Peer: Peer Node refused connection (no replica has answered within ${timeoutMs} ms)`;
  return new RingletError("NO_ANSWER", port?.withBadLinks?.(text) ?? text);
}

/** None of the `replicas` of a range answers. */
export const rangeUnreachable = (replicas: readonly Member[]): RingletError =>
  new RingletError(
    "RANGE_UNREACHABLE",
    `Dynomite: a part of the keys cannot be reached, so the reply would be incomplete: none of ${replicas.map(memberName).join(", ")} answers now`,
  );

/** A request is not possible because a replica is a Dynomite node. Nothing was done. */
export const notWithDnode = (why: string): RingletError =>
  new RingletError(
    "VERSION_1_PEER",
    `Dynomite: a Dynomite node holds a replica, and ${why}; nothing was done`,
  );

/** The keys of a transaction have different owners. `canSplit` is true if splitting would help. */
export function crossOwnerTransaction(hasHashTag: boolean, canSplit = false): RingletError {
  const split = canSplit
    ? ". If the transaction need not be atomic, run CONFIG SET split-transactions yes"
    : "";
  return new RingletError(
    "CROSS_OWNER",
    `Dynomite: the keys of a transaction, watched ones included, must belong to the same owners; ${remedy(hasHashTag)}${split}`,
  );
}

/** A transaction runs at one executor, so it cannot contain a command over all owners. */
export const notInTransaction = (command: string): RingletError =>
  new RingletError(
    "NOT_IN_TRANSACTION",
    `Dynomite: '${command}' works on all owners and cannot be part of a transaction, which one of them runs`,
  );

/** A change of an index needs a quorum of every range, for which an executor cannot wait. */
export const changesIndexes = (): RingRefusal =>
  new RingRefusal(
    "ERR in a ring, a transaction or a script cannot change indexes or aliases; this command was not run. Send it on its own",
  );

/**
 * The keys of a command have different owners. `hasHashTag` is true if the cluster has a hash tag.
 */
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
