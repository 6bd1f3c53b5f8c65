// Replies to MULTI and to the queued commands of the transactions in runs, which bypass the
// connection's own queue.

import type { GrowingBytes } from "../../../base/growing-bytes.ts";
import { fromLatin1, keywordOf } from "../../../base/latin1.ts";
import { concat } from "../../../codec/concat.ts";
import { contentOf, itemEnd, itemsOf } from "../../../engine/encoded-replies.ts";

const OK = fromLatin1("+OK\r\n");
const QUEUED = fromLatin1("+QUEUED\r\n");

const arrayHeader = (length: number): Uint8Array => fromLatin1(`*${length}\r\n`);

/** Appends all that a client receives before the replies of a transaction's commands. */
export function appendQueued(result: GrowingBytes, commands: number): void {
  result.add(OK);
  for (let i = 0; i < commands; i++) result.add(QUEUED);
  result.add(arrayHeader(commands));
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
