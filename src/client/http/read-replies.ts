/** Parses the RESP3 replies in a complete response, for clients that load no WebAssembly. */
import { decodeUtf8 } from "../../base/utf8.ts";
import type { RespValue } from "../../codec/resp-value.ts";

const CR = 13;

/** Throws if the body is incomplete, or is not RESP3. */
export function readReplies(body: Uint8Array): RespValue[] {
  let at = 0;
  /** Returns the next `length` bytes, and skips the line end after them. */
  const take = (length: number): Uint8Array => {
    if (length < 0 || body[at + length] !== CR) throw new Error("a reply is incomplete");
    at += length + 2;
    return body.subarray(at - length - 2, at - 2);
  };
  const repeat = <T>(count: string, read: () => T): T[] => {
    const items: T[] = [];
    while (items.length < Number(count)) items.push(read());
    return items;
  };
  const next = (): RespValue => {
    const line = decodeUtf8(take(body.indexOf(CR, at) - at));
    const text = line.slice(1);
    switch (line[0]) {
      case "+":
        return { type: "simple", text };
      case "-":
        return { type: "error", text };
      case ":":
        return { type: "integer", value: Number.isSafeInteger(+text) ? +text : BigInt(text) };
      case "(":
        return { type: "big-number", value: BigInt(text) };
      case ",":
        return { type: "double", value: Number(text.replace("inf", "Infinity")) };
      case "#":
        return { type: "boolean", value: text === "t" };
      case "_":
        return { type: "null" };
      case "$":
        return { type: "bulk", bytes: take(Number(text)) };
      case "!":
        return { type: "bulk-error", bytes: take(Number(text)) };
      case "=": {
        const bytes = take(Number(text));
        const format = decodeUtf8(bytes.subarray(0, 3));
        return { type: "verbatim", format, bytes: bytes.subarray(4) };
      }
      case "*":
        return { type: "array", items: repeat(text, next) };
      case "~":
        return { type: "set", items: repeat(text, next) };
      case "%":
        return { type: "map", entries: repeat(text, () => [next(), next()]) };
      default:
        throw new Error("a reply has an unknown type");
    }
  };
  const replies: RespValue[] = [];
  while (at < body.length) replies.push(next());
  return replies;
}
