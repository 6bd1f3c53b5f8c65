/**
 * The value model for RESP replies. It covers both RESP2 and RESP3 and keeps every type distinct.
 */
import { decodeUtf8 } from "../base/utf8.ts";

/**
 * A parsed reply. `text` is decoded as UTF-8, with invalid bytes replaced by U+FFFD. `bytes` is a
 * view of the raw bytes in the parsed input.
 *
 * An integer is a `number` up to ±(2^53 - 1) and a `bigint` beyond that. Streamed strings, arrays,
 * sets and maps produce the same values as their fixed-length forms.
 */
export type RespValue =
  | { readonly type: "simple"; readonly text: string }
  | { readonly type: "error"; readonly text: string }
  | { readonly type: "integer"; readonly value: number | bigint }
  | { readonly type: "bulk"; readonly bytes: Uint8Array }
  | { readonly type: "null" }
  /** The null array of RESP2. RESP3 encodes it as an ordinary null. */
  | { readonly type: "null-array" }
  | { readonly type: "boolean"; readonly value: boolean }
  | { readonly type: "double"; readonly value: number }
  | { readonly type: "big-number"; readonly value: bigint }
  | { readonly type: "bulk-error"; readonly bytes: Uint8Array }
  /** `format` has three characters, such as "txt" or "mkd". */
  | { readonly type: "verbatim"; readonly format: string; readonly bytes: Uint8Array }
  | { readonly type: "array"; readonly items: readonly RespValue[] }
  | { readonly type: "set"; readonly items: readonly RespValue[] }
  | { readonly type: "push"; readonly items: readonly RespValue[] }
  | { readonly type: "map"; readonly entries: readonly RespEntry[] }
  /** Metadata that the server attached to `value`. */
  | {
      readonly type: "attribute";
      readonly entries: readonly RespEntry[];
      readonly value: RespValue;
    };

/** A key-value pair of a map. */
export type RespEntry = readonly [RespValue, RespValue];

/** Returns a string or error decoded as UTF-8, or "" for any other reply. */
export function stringOf(value: RespValue | undefined): string {
  if (value === undefined) return "";
  if ("text" in value) return value.text;
  return "bytes" in value ? decodeUtf8(value.bytes) : "";
}
