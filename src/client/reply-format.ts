/** Converts a reply to the format that the `as` option requests. */
import { RingletError } from "../base/errors.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import { asText, asValues, conversionOf, parseValue } from "./json-replies.ts";
import type { Reply } from "./plain-reply.ts";

export const REPLY_FORMATS = ["bytes", "text", "json", "plain"] as const;

/** Every value of the option `as`. No entry point exports this type, so that it can grow. */
export type AnyFormat = (typeof REPLY_FORMATS)[number];

// Applications list the members of this type, as in Record<ReplyFormat, …>, so it must not grow.
/**
 * How stored strings are returned: as Uint8Array, decoded as UTF-8, or parsed as JSON. The option
 * `as` also accepts "plain"; see PlainReply.
 */
export type ReplyFormat = "bytes" | "text" | "json";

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

/**
 * The reply to a command with `as: "plain"`, which JSON.stringify() preserves. Stored strings are
 * text, and are never parsed. Maps are objects. An integer beyond 2^53 is a string of digits, and a
 * number that is not finite is "Infinity", "-Infinity" or "NaN". An error inside a reply is a
 * RingletError that is serialized with its `code` and `message`.
 */
export type PlainReply =
  | null
  | boolean
  | number
  | string
  | RingletError
  | readonly PlainReply[]
  | { readonly [name: string]: PlainReply };

type Words = readonly unknown[];

/** Converts the reply to `command`. Throws RingletError BAD_JSON. */
export function formatReply(reply: Reply, format: AnyFormat = "bytes", command?: Words): unknown {
  if (format === "bytes") return reply;
  if (format === "plain") return serializable(reply);
  if (format === "text") return asText(reply);
  const conversion = conversionOf(command);
  if (conversion !== undefined) return conversion(reply);
  if (!(reply instanceof Uint8Array)) return asValues(reply);
  try {
    return parseValue(reply);
  } catch (cause) {
    const message =
      'the command was run, but its reply is not valid JSON: store values with JSON.stringify(), or read them with as: "text". The `text` property of this error holds the reply';
    const error = new RingletError("BAD_JSON", message, { cause });
    // Not enumerable, so that logging the error does not print the stored value.
    throw Object.defineProperty(error, "text", { value: decodeUtf8(reply) });
  }
}

/** Converts the results of a transaction. With "json", strings that are not JSON stay text. */
export function formatResults(
  results: readonly Reply[],
  format: AnyFormat | undefined,
  commands: readonly Words[],
): unknown {
  if (format !== "json") return formatReply(results, format);
  return results.map((result, at) => (conversionOf(commands[at]) ?? asValues)(result));
}

/** Converts a reply to a PlainReply. */
function serializable(reply: Reply): unknown {
  if (reply instanceof Uint8Array) return decodeUtf8(reply);
  if (typeof reply === "bigint") return String(reply);
  if (typeof reply === "number") return Number.isFinite(reply) ? reply : String(reply);
  if (Array.isArray(reply)) return reply.map(serializable);
  if (reply instanceof Error) return Object.defineProperty(reply, "message", { enumerable: true });
  if (!(reply instanceof Map)) return reply;
  // In contrast to an assignment, fromEntries() makes a field named "__proto__" an ordinary property.
  return Object.fromEntries([...reply].map(([name, item]) => [name, serializable(item)]));
}
