/** Finds the ends of the replies of a proposal, which may have been cut off at a limit. */

import { repliesEnd } from "../../engine/encoded-replies.ts";

/** Returns the number of complete replies at the start of `bytes`, and their total length. */
export function completeReplies(bytes: Uint8Array): { count: number; length: number } {
  const complete = { count: 0, length: 0 };
  for (let end = repliesEnd(bytes, 0, 1); end >= 0; end = repliesEnd(bytes, end, 1)) {
    complete.count++;
    complete.length = end;
  }
  return complete;
}
