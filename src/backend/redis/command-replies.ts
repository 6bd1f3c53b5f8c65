/**
 * Parses a backend's replies to client commands. A reply beyond the codec's limits becomes an error,
 * so that the reply of the "stamp" script after it is still read, and the write is replicated.
 */

import { ReplyCounter } from "../../codec/reply-counter.ts";
import type { RespReplyFace } from "../../codec/resp-reply.ts";
import type { RespValue } from "../../codec/resp-value.ts";

type Codec = Pick<RespReplyFace, "parseReplies">;

const LF = 10;

/** Parses the complete replies from `start` on. */
export function commandReplies(codec: Codec, bytes: Uint8Array, start = 0): RespValue[] {
  const replies: RespValue[] = [];
  for (let at = start; ;) {
    const { values, end, error } = codec.parseReplies(bytes, at);
    for (const value of values) replies.push(value);
    if (error === null) return replies;
    const text = `BAD_REPLY the command was run, but its reply cannot be returned (${error.code})`;
    replies.push({ type: "error", text });
    at = new ReplyCounter().advance(bytes, end, 1);
  }
}

/** Parses the replies from MULTI to EXEC. Only the results of EXEC can exceed a limit. */
export function transactionReplies(codec: Codec, bytes: Uint8Array): RespValue[] {
  const { values, end, error } = codec.parseReplies(bytes);
  if (error === null) return values;
  const items = commandReplies(codec, bytes, bytes.indexOf(LF, end) + 1);
  return [...values, { type: "array", items }];
}
