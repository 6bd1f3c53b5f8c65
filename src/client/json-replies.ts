/** Knows which strings in the reply to a command are names, which `as: "json"` must not parse. */
import { decodeUtf8 } from "../base/utf8.ts";
import type { Reply } from "./plain-reply.ts";
import { lowerCaseArgument } from "./shared-commands.ts";

/** Converts a reply or a part of it. A reply of another shape, such as null, is converted as values. */
export type Conversion = (reply: Reply) => unknown;

/** Returns the conversion for a command whose reply has names, and otherwise undefined. */
export function conversionOf(command: readonly unknown[] | undefined): Conversion | undefined {
  const name = lowerCaseArgument(command?.[0]);
  if (ONLY_NAMES.test(name)) return asText;
  if (KEY_FIRST.test(name)) return tuple(asText);
  switch (name) {
    case "scan":
      return tuple(cursor, asText);
    case "sscan":
    case "zscan":
      return tuple(cursor);
    case "hscan": {
      // The word can also be the pattern of MATCH.
      const words = command!.map(lowerCaseArgument);
      let at = 3;
      while (at < words.length && words[at] !== "novalues") at += 2;
      return tuple(cursor, at < words.length ? asText : pairs);
    }
    case "hrandfield":
      return command!.length > 3 ? each(pairs) : asText;
    case "xrange":
    case "xrevrange":
    case "xclaim":
      return each(entry);
    case "xread":
    case "xreadgroup":
      return fields(() => each(entry));
    case "xautoclaim":
      return tuple(asText, each(entry));
    case "xinfo":
      return streamInfo;
    case "ft.info":
      return fields((field) => (/^(index_|attributes)/.test(field) ? asText : asValues));
    case "ft.search":
    case "ft.aggregate":
    case "ft.cursor":
    case "ft.profile":
      return searchResults;
    default:
      return undefined;
  }
}

/** Decodes the strings at any depth. */
export const asText: Conversion = (reply) => convert(reply, decodeUtf8);

/** Parses the strings at any depth. Those that are not JSON stay text. */
export const asValues: Conversion = (reply) => convert(reply, jsonOrText);

/** Parses a stored value, which can start with a byte order mark. Throws SyntaxError. */
export const parseValue = (bytes: Uint8Array): unknown =>
  JSON.parse(decodeUtf8(bytes).replace(/^\ufeff/, ""));

/** The commands that reply with names, IDs or reports, and never with a stored value. */
const ONLY_NAMES =
  /^(acl|client|cluster|command(log)?|digest|ft\.(_list|explain(cli)?)|function|hkeys|json\.(objkeys|type)|keys|object|pubsub|randomkey|script|slowlog|xadd|xpending)$/;
/** The commands that reply with the name of a key, followed by its elements. */
const KEY_FIRST = /^(b[lr]pop|bzpop(min|max)|b?[lz]mpop)$/;

function convert(reply: Reply, string: (bytes: Uint8Array) => unknown): unknown {
  if (reply instanceof Uint8Array) return string(reply);
  if (Array.isArray(reply)) return reply.map((item) => convert(item, string));
  if (!(reply instanceof Map)) return reply;
  return new Map([...reply].map(([name, item]) => [name, convert(item, string)]));
}

function jsonOrText(bytes: Uint8Array): unknown {
  try {
    return parseValue(bytes);
  } catch {
    return decodeUtf8(bytes);
  }
}

/** Converts an array with a conversion for each index. */
function elements(of: (index: number) => Conversion): Conversion {
  return (reply) =>
    Array.isArray(reply) ? reply.map((item, at) => of(at)(item)) : asValues(reply);
}

/** Converts a map with a conversion for each field. */
function fields(of: (field: string) => Conversion): Conversion {
  return (reply) =>
    reply instanceof Map
      ? new Map([...reply].map(([field, item]) => [field, of(field)(item)]))
      : asValues(reply);
}

const each = (item: Conversion) => elements(() => item);
const tuple = (...first: Conversion[]) => elements((at) => first[at] ?? asValues);
const pairs: Conversion = (reply) => elements((at) => (at % 2 === 0 ? asText : asValues))(reply);
const entry: Conversion = (reply) => tuple(asText, pairs)(reply);

/** A cursor is a number, unless that would round it. */
const cursor: Conversion = (reply) =>
  Number.isSafeInteger(asValues(reply)) ? asValues(reply) : asText(reply);

function streamInfo(reply: Reply): unknown {
  if (!(reply instanceof Map)) return asText(reply);
  return fields((field) => {
    if (field === "entries") return each(entry);
    return field === "first-entry" || field === "last-entry" ? entry : asText;
  })(reply);
}

function searchResults(reply: Reply): unknown {
  if (Array.isArray(reply)) return reply.map(searchResults);
  return fields((field) => {
    if (field === "id" || field === "attributes") return asText;
    if (field !== "extra_attributes") return searchResults;
    return fields((attribute) => (attribute === "__key" ? asText : asValues));
  })(reply);
}
