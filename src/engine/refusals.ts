/**
 * Marks a client whose command has failed because this member could not reach the others. The code
 * that produces or receives such a reply marks the client, because only that code knows where the
 * reply begins. A connection's output is never searched: a write may begin inside a value.
 */
import { latin1 } from "../base/latin1.ts";
import { isError, itemEnd } from "./encoded-replies.ts";
import type { Origin } from "./origin.ts";

const CAUSES = [
  "CLUSTERDOWN ",
  "Dynomite: Failed to achieve Quorum",
  "Dynomite: the executor(,| has not answered)",
  "Dynomite: the connection to the executor",
  "Peer: Peer Node ",
];
const REFUSAL = new RegExp(`^-(UNKNOWN |EXECABORT .*|ERR )?(${CAUSES.join("|")})`);
const MAX_PREFIX_BYTES = 128;

/**
 * Marks a client if one of the replies to its commands is a refusal. A reply must begin at `start`.
 * The last reply may be incomplete.
 */
export function markRefusal(origin: Origin | undefined, replies: Uint8Array, start = 0): void {
  if (origin?.mayBeRefused !== true) return;
  for (let at = start; at < replies.length; at = itemEnd(replies, at)) {
    const head = replies.subarray(at, at + MAX_PREFIX_BYTES);
    if (!isError(head) || !REFUSAL.test(latin1(head))) continue;
    origin.isRefused = true;
    return;
  }
}
