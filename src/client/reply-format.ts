/** Converts the bulk strings of a reply to text or parsed JSON, as the `as` option requests. */
import { RingletError } from "../base/errors.ts";
import type { Reply } from "./plain-reply.ts";

export const REPLY_FORMATS = ["bytes", "text", "json"] as const;

/** How stored strings are returned: as Uint8Array, decoded as UTF-8, or parsed as JSON. */
export type ReplyFormat = (typeof REPLY_FORMATS)[number];

/** The reply to a command with `as: "text"`. */
export type TextReply =
  | null
  | boolean
  | number
  | bigint
  | string
  | RingletError
  | readonly TextReply[]
  | ReadonlyMap<string, TextReply>;

/** A byte order mark is part of the stored text, so it is preserved. */
const TEXT = new TextDecoder("utf-8", { ignoreBOM: true });
const JSON_TEXT = new TextDecoder();

/** Converts the reply to one command. Throws RingletError BAD_JSON. */
export function formatReply(reply: Reply, format: ReplyFormat = "bytes"): unknown {
  if (format !== "json" || !(reply instanceof Uint8Array)) return formatElements(reply, format);
  try {
    return JSON.parse(JSON_TEXT.decode(reply));
  } catch (cause) {
    const message =
      'the command was run, but its reply is not valid JSON: store values with JSON.stringify(), or read them with as: "text". The `text` property of this error holds the reply';
    const error = new RingletError("BAD_JSON", message, { cause });
    // Not enumerable, so that logging the error does not print the stored value.
    throw Object.defineProperty(error, "text", { value: TEXT.decode(reply) });
  }
}

/**
 * Converts strings at any depth. Strings that are not JSON stay text, because arrays mix values
 * with key names, field names and stream IDs.
 */
function formatElements(reply: Reply, format: ReplyFormat): unknown {
  if (format === "bytes") return reply;
  if (reply instanceof Uint8Array) {
    return format === "text" ? TEXT.decode(reply) : jsonOrText(reply);
  }
  if (Array.isArray(reply)) return reply.map((item) => formatElements(item, format));
  if (!(reply instanceof Map)) return reply;
  return new Map([...reply].map(([name, item]) => [name, formatElements(item, format)]));
}

function jsonOrText(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(JSON_TEXT.decode(bytes));
  } catch {
    return TEXT.decode(bytes);
  }
}
