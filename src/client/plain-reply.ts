// Converts RESP replies to JavaScript values and errors.

import { RingletError } from "../base/errors.ts";
import { latin1 } from "../base/latin1.ts";
import { HALF_WRITTEN, UNKNOWN } from "../base/outcome-texts.ts";
import { decodeUtf8 } from "../base/utf8.ts";
import type { RespValue } from "../codec/resp-value.ts";
import type { Elements, ReplyMaker } from "./reply-reader.ts";

/**
 * The reply to a command. Bulk strings are Uint8Array, simple strings are string, and sets are
 * arrays.
 */
export type Reply =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | RingletError
  | readonly Reply[]
  | ReadonlyMap<string, Reply>;

/** Converts a reply, copying any views. Errors inside arrays are returned as values. */
export function plainReply(value: RespValue): Reply {
  switch (value.type) {
    case "simple":
      return value.text;
    case "error":
      return replyError(value.text);
    case "bulk-error":
      return replyError(decodeUtf8(value.bytes));
    case "bulk":
      return value.bytes.slice();
    case "verbatim":
      return decodeUtf8(value.bytes);
    case "integer":
    case "boolean":
    case "double":
    case "big-number":
      return value.value;
    case "null":
    case "null-array":
      return null;
    case "array":
    case "set":
    case "push":
      return value.items.map(plainReply);
    case "map": {
      const map = new MapElements();
      for (const [name, item] of value.entries) {
        map.add(plainReply(name));
        map.add(plainReply(item));
      }
      return map.end();
    }
    case "attribute":
      return plainReply(value.value);
  }
}

/**
 * Converts an error reply to a RingletError. The code is the first word of the reply, unless the
 * text indicates NO_QUORUM, NO_SUCH_INDEX or OUTCOME_UNKNOWN.
 */
export function replyError(reply: string): RingletError {
  // A plain port adds this word for Redis clients.
  const text = reply.replace(/^LOADING (?=CLUSTERDOWN )/, "");
  const [word = "ERR"] = text.split(" ", 1);
  return new RingletError(codeOf(text) ?? word, text);
}

/**
 * Matches errors which mean that too few replicas replied, or that the only required one did not.
 */
const NO_QUORUM =
  /^ERR (Dynomite: Failed to achieve Quorum|Peer: Peer Node (is not connected|refused connection) \(1 of)/;

/** This error starts with the name of the index. A script appends its own location. */
const NO_SUCH_INDEX = /: no such index( script: |$)/;

function codeOf(text: string): string | undefined {
  if (NO_SUCH_INDEX.test(text)) return "NO_SUCH_INDEX";
  if (text.includes(UNKNOWN) || text.includes(HALF_WRITTEN)) return "OUTCOME_UNKNOWN";
  return NO_QUORUM.test(text) ? "NO_QUORUM" : undefined;
}

/** Produces the same values as plainReply(), incrementally while a large reply arrives. */
export const PLAIN_REPLIES: ReplyMaker<Reply> = {
  whole: plainReply,
  begin(type) {
    if (type === "map") return new MapElements();
    const items: Reply[] = [];
    return { add: (item) => void items.push(item), end: () => items };
  },
};

/**
 * Builds a Map from alternating names and values. If different names have the same text, the Map
 * would lack entries, so the result is the error NAME_COLLISION.
 */
class MapElements implements Elements<Reply> {
  readonly #entries = new Map<string, Reply>();
  /** The result of originalOf() for each name that has one. */
  #originals: Map<string, string> | undefined;
  #name: string | undefined;
  #hasCollision = false;

  add(element: Reply): void {
    if (this.#name !== undefined) {
      this.#entries.set(this.#name, element);
      this.#name = undefined;
      return;
    }
    const name = plainText(element);
    const original = originalOf(element, name);
    this.#name = name;
    this.#hasCollision ||= original !== this.#originals?.get(name) && this.#entries.has(name);
    if (original === undefined) return;
    this.#originals ??= new Map();
    this.#originals.set(name, original);
  }

  end(): Reply {
    if (!this.#hasCollision) return this.#entries;
    return new RingletError(
      "NAME_COLLISION",
      "the command was run, but its reply has different names that decode to the same text, so a Map cannot hold them all: read a hash with HSCAN, which returns names as bytes, and read streams one at a time",
    );
  }
}

/** Identifies a name that may not be recoverable from its text. Returns undefined for other names. */
function originalOf(name: Reply, text: string): string | undefined {
  if (typeof name === "string") return undefined;
  if (!(name instanceof Uint8Array)) return typeof name;
  return text.includes("\ufffd") ? latin1(name) : undefined;
}

/** Decodes a binary reply as UTF-8, and converts any other reply with String(). */
export const plainText = (reply: Reply): string =>
  reply instanceof Uint8Array ? decodeUtf8(reply) : String(reply);
