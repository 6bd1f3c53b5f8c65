/** Ringlet's additions to the HTTP API, which preserve binary arguments and the types of replies. */
import { encodeBase64 } from "../../base/base64.ts";

/** The request header that selects the format of the replies: "json", "resp2" or "resp3". */
export const FORMAT_HEADER = "upstash-response-format";

/** The start of the error reply to each command of a pipeline that follows a refused SELECT. */
export const AFTER_REFUSED_SELECT = "ERR the command was not run, because SELECT failed";

/** An empty attribute, which may precede the replies in the format "resp3". */
export const RESP3_PADDING = "|0\r\n";

export function withoutPadding(body: Uint8Array): Uint8Array {
  let at = 0;
  while (body[at] === RESP3_PADDING.charCodeAt(0)) at += RESP3_PADDING.length;
  return body.subarray(at);
}

/** Returns an argument of a command in the form that a JSON body needs. */
export const jsonArgument = (word: unknown): unknown =>
  word instanceof Uint8Array ? { base64: encodeBase64(word) } : word;
