// Replies as the values that a program works with.

import { RingletError } from "../base/errors.ts";
import { HALF_WRITTEN, UNKNOWN } from "../base/outcome-texts.ts";
import type { RespValue } from "../codec/resp-value.ts";
import type { ReplyMaker } from "./reply-reader.ts";

/** A reply: strings are bytes, simple strings text, sets arrays. */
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

const UTF8 = new TextDecoder();

/** The value of a reply, copied where it is a view. Errors inside of arrays are values. */
export function plainReply(value: RespValue): Reply {
  switch (value.type) {
    case "simple":
      return value.text;
    case "error":
      return replyError(value.text);
    case "bulk-error":
      return replyError(UTF8.decode(value.bytes));
    case "bulk":
      return value.bytes.slice();
    case "verbatim":
      return UTF8.decode(value.bytes);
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
    case "map":
      return new Map(
        value.entries.map(([key, held]) => [textOf(plainReply(key)), plainReply(held)]),
      );
    case "attribute":
      return plainReply(value.value);
  }
}

/** The error of an error reply: its code is the code word, or says what a ring's error means. */
export function replyError(text: string): RingletError {
  const [word = "ERR"] = text.split(" ", 1);
  return new RingletError(codeOf(text) ?? word, text);
}

/** Enough replicas, or the only one that was needed, did not answer. */
const NO_QUORUM =
  /^ERR (Dynomite: Failed to achieve Quorum|Peer: Peer Node (is not connected|refused connection) \(1 of)/;

function codeOf(text: string): string | undefined {
  if (text.includes(UNKNOWN) || text.includes(HALF_WRITTEN)) return "OUTCOME_UNKNOWN";
  return NO_QUORUM.test(text) ? "NO_QUORUM" : undefined;
}

/** Makes the same of a long reply while it comes. */
export const PLAIN_REPLIES: ReplyMaker<Reply> = {
  whole: plainReply,
  begin(type) {
    if (type !== "map") {
      const items: Reply[] = [];
      return { add: (item) => void items.push(item), end: () => items };
    }
    const entries = new Map<string, Reply>();
    let name: string | undefined;
    const add = (item: Reply) => {
      if (name === undefined) {
        name = textOf(item);
        return;
      }
      entries.set(name, item);
      name = undefined;
    };
    return { add, end: () => entries };
  },
};

const textOf = (name: Reply): string =>
  name instanceof Uint8Array ? UTF8.decode(name) : String(name);
