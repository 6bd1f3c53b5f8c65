// Replies to MULTI and to the queued commands of the transactions in runs, which bypass the
// connection's own queue.

import type { GrowingBytes } from "../../../base/growing-bytes.ts";
import { fromLatin1, keywordOf } from "../../../base/latin1.ts";
import { concat } from "../../../codec/concat.ts";
import { contentOf, isNull, itemEnd, itemsOf } from "../../../engine/encoded-replies.ts";

const OK = fromLatin1("+OK\r\n");
const QUEUED = fromLatin1("+QUEUED\r\n");
const NULL_ARRAY = { 2: fromLatin1("*-1\r\n"), 3: fromLatin1("_\r\n") } as const;

const arrayHeader = (length: number): Uint8Array => fromLatin1(`*${length}\r\n`);

/** Appends all that a client receives before the replies of a transaction's commands. */
export function appendQueued(result: GrowingBytes, commands: number): void {
  appendUntilExec(result, commands);
  result.add(arrayHeader(commands));
}

/** Appends the replies to a transaction that does not run, because a watched key has changed. */
export function appendAborted(result: GrowingBytes, commands: number, protocol: 2 | 3): void {
  appendUntilExec(result, commands);
  result.add(NULL_ARRAY[protocol]);
}

/** Returns true if the replies to a transaction are those of appendAborted(). */
export const isAborted = (replies: Uint8Array, commands: number): boolean =>
  isNull(replies.subarray(OK.length + commands * QUEUED.length));

function appendUntilExec(result: GrowingBytes, commands: number): void {
  result.add(OK);
  for (let i = 0; i < commands; i++) result.add(QUEUED);
}

/** Returns the requests of a transaction without MULTI and EXEC. */
export function queuedRequests(requests: Uint8Array, commands: number): Uint8Array {
  const start = itemEnd(requests, 0);
  let end = start;
  for (let i = 0; i < commands; i++) end = itemEnd(requests, end);
  return requests.subarray(start, end);
}

/** Answers the commands and transactions of a run that the executor has not answered. */
export interface Unanswered<Reply> {
  command(args: Uint8Array[]): Reply;
  transaction(commands: readonly Uint8Array[][]): Reply;
}

/** Returns a function that must be called with each request in order, and returns its reply. */
export function replying<Reply>(
  to: Unanswered<Reply>,
): (request: Uint8Array) => Reply | Uint8Array {
  let queued: Uint8Array[][] | undefined;
  return (request) => {
    const args = itemsOf(request).map(contentOf);
    const name = keywordOf(args[0]);
    if (name === "multi") {
      queued = [];
      return OK;
    }
    if (queued === undefined) return to.command(args);
    if (name !== "exec") {
      queued.push(args);
      return QUEUED;
    }
    const commands = queued;
    queued = undefined;
    return to.transaction(commands);
  };
}

/** Returns the replies to a run that has failed. `fail` returns the error of a command or an EXEC. */
export function failedReplies(requests: Uint8Array, fail: () => Uint8Array): Uint8Array {
  const replyTo = replying({ command: fail, transaction: fail });
  const replies: Uint8Array[] = [];
  for (let at = 0, end = 0; at < requests.length; at = end) {
    end = itemEnd(requests, at);
    replies.push(replyTo(requests.subarray(at, end)));
  }
  return concat(replies);
}
