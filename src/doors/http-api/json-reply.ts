// Encodes replies as JSON for applications that send commands over HTTP.

import { encodeBase64 } from "../../base/base64.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { doubleText } from "../../codec/resp-writer.ts";

const UTF8 = new TextDecoder("utf-8", { ignoreBOM: true });

/**
 * Encodes a reply as JSON. Integers keep all their digits, and maps become arrays of alternating
 * names and values. With `isBase64`, strings are base64-encoded to preserve binary data, except for
 * a plain OK reply.
 */
export function jsonReply(value: RespValue, isBase64: boolean): string {
  if (value.type === "simple" && value.text === "OK") return '"OK"';
  return jsonElement(value, isBase64);
}

/** Encodes one element of a reply as JSON. */
export function jsonElement(value: RespValue, isBase64: boolean): string {
  return json(value, isBase64 ? base64 : (bytes) => JSON.stringify(UTF8.decode(bytes)));
}

const TEXT = new TextEncoder();

const base64 = (bytes: Uint8Array): string => `"${encodeBase64(bytes)}"`;

function json(value: RespValue, string: (bytes: Uint8Array) => string): string {
  switch (value.type) {
    case "simple":
    case "error":
      return string(TEXT.encode(value.text));
    case "bulk":
    case "bulk-error":
    case "verbatim":
      return string(value.bytes);
    case "integer":
    case "big-number":
    case "boolean":
      return String(value.value);
    case "double":
      return Number.isFinite(value.value)
        ? doubleText(value.value)
        : `"${doubleText(value.value)}"`;
    case "null":
    case "null-array":
      return "null";
    case "array":
    case "set":
    case "push":
      return `[${value.items.map((item) => json(item, string)).join(",")}]`;
    case "map":
      return `[${value.entries.flatMap((pair) => pair.map((item) => json(item, string))).join(",")}]`;
    case "attribute":
      return json(value.value, string);
  }
}
