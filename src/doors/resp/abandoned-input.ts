/** Answers the commands that are not run because their client has given up on them. */
import { ABANDONED } from "../../base/outcome-texts.ts";
import { joined } from "../../codec/concat.ts";
import { RequestWalker } from "./request-walker.ts";

const REPLY = `-${ABANDONED}\r\n`;
const REPLIES_PER_WRITE = 1024;
/** The most errors that one connection is sent. A client notices that the others are missing. */
const MAX_REPLIES = 100_000;

/**
 * Sends an error for each complete request, because a client that has closed only its own side of
 * the connection still reads the replies.
 */
export function refuseAbandoned(
  input: readonly Uint8Array[],
  send: (replies: Uint8Array) => void,
): void {
  if (input.length === 0) return;
  const bytes = joined(input);
  const walker = new RequestWalker(bytes);
  let count = 0;
  for (let at = 0; at < bytes.length && count < MAX_REPLIES;) {
    at = walker.endOf(at);
    if (at < 0) break;
    // An empty line has no reply.
    if (walker.name !== "") count++;
  }
  for (; count > 0; count -= REPLIES_PER_WRITE) {
    send(new TextEncoder().encode(REPLY.repeat(Math.min(count, REPLIES_PER_WRITE))));
  }
}
