/** Parses and writes RESP2 and RESP3 replies. The parser wraps assembly/codec/resp-reply.ts. */
import { fromLatin1, latin1 } from "../base/latin1.ts";
import { PARSED_AT, RESP_STATUS } from "../base/layouts/codec.ts";
import type { CodecError } from "./codec-error.ts";
import type { CodecInstance, CodecMemoryExports } from "./instance.ts";
import { type ReplyModel, RespModel } from "./resp-build.ts";
import type { RespEntry, RespValue } from "./resp-value.ts";
import { RespWriter } from "./resp-writer.ts";
import {
  type Ending,
  errorsOf,
  FIRST_WINDOW_BYTES,
  inWindows,
  WINDOW_BYTES,
  WINDOW_INCOMPLETE,
  type WindowResult,
} from "./windows.ts";

/** The result of `parseReply()`. */
export type RespReply =
  /** A complete reply. `end` is the offset of the first byte after it. */
  | { readonly status: "complete"; readonly value: RespValue; readonly end: number }
  /** At least `wanted` more bytes are needed. */
  | { readonly status: "incomplete"; readonly wanted: number }
  /** The input is not a valid reply, and the rest of the stream cannot be parsed. */
  | { readonly status: "error"; readonly error: CodecError };

/** The result of `parseReplies()`. */
export interface RespReplies extends Ending {
  readonly values: RespValue[];
}

export interface RespReplyFace {
  /**
   * Parses the RESP2 or RESP3 reply that starts at `offset` (default 0). Supports every type in the
   * specification, including streamed types. The returned byte strings are views of `bytes`.
   *
   * These limits are checked before anything is allocated: 512 MiB per bulk string, 16,777,216
   * elements per aggregate, and 32 levels of nesting. Simple strings, errors and big numbers can
   * have any length that the JavaScript engine allows, and other lines 64 KiB.
   *
   * Error codes: RESP_BAD_TYPE, RESP_BAD_LINE, RESP_LONG_LINE, RESP_BAD_INTEGER, RESP_BAD_DOUBLE,
   * RESP_BAD_BIG_NUMBER, RESP_BAD_BOOLEAN, RESP_BAD_NULL, RESP_BAD_LENGTH, RESP_LONG_BULK,
   * RESP_BAD_COUNT, RESP_TOO_MANY, RESP_TOO_DEEP, RESP_NO_CRLF, RESP_BAD_VERBATIM, RESP_BAD_CHUNK,
   * RESP_BAD_END, RESP_NESTED_PUSH.
   *
   * A call may copy its input into WebAssembly memory, so use `parseReplies` for a buffer that
   * holds many replies.
   */
  parseReply(bytes: Uint8Array, offset?: number): RespReply;
  /** Parses all complete replies starting at `offset`. See `parseReply`. */
  parseReplies(bytes: Uint8Array, offset?: number): RespReplies;
  /**
   * Encodes a reply in RESP2 or RESP3. Any CR or LF in a simple string or error becomes a space.
   *
   * For RESP2, values are converted as Redis converts them:
   * - A map becomes a flat array of keys and values.
   * - A set or push becomes an array.
   * - A boolean becomes 1 or 0.
   * - A double, big number or verbatim string becomes a bulk string.
   * - A bulk error becomes a simple error.
   * - Attributes are omitted.
   */
  writeReply(value: RespValue, protocol: 2 | 3): Uint8Array;
}

export interface RespReplyExports extends CodecMemoryExports {
  replyIndex(input: number, length: number, out: number, capacity: number, most: number): number;
}

/** Converts a status of the reply parser to an error. */
export const errorOf = errorsOf("reply", [
  ["RESP_BAD_TYPE", "the type byte is unknown"],
  ["RESP_BAD_LINE", "a line has a CR or an LF without the other"],
  ["RESP_LONG_LINE", "a line is longer than 64 KiB"],
  ["RESP_BAD_INTEGER", "an integer is not a 64-bit number"],
  ["RESP_BAD_DOUBLE", "a double is not a number"],
  ["RESP_BAD_BIG_NUMBER", "a big number is not a number"],
  ["RESP_BAD_BOOLEAN", "a boolean is neither t nor f"],
  ["RESP_BAD_NULL", "a null is not empty"],
  ["RESP_BAD_LENGTH", "the length of a bulk is not a number"],
  ["RESP_LONG_BULK", "a bulk is longer than 512 MiB"],
  ["RESP_BAD_COUNT", "the count of an aggregate is not a number"],
  ["RESP_TOO_MANY", "an aggregate has more than 16777216 elements"],
  ["RESP_TOO_DEEP", "aggregates are nested more than 32 levels deep"],
  ["RESP_NO_CRLF", "a bulk is not followed by CR LF"],
  ["RESP_BAD_VERBATIM", "a verbatim string has no format"],
  [
    "RESP_BAD_CHUNK",
    "a chunk is outside a streamed string, or a streamed string contains another type",
  ],
  ["RESP_BAD_END", "an end marker has no streamed aggregate, or comes too early"],
  ["RESP_NESTED_PUSH", "a push is nested in another value"],
]);

const HEADER_WORDS = 5;
/** Initial capacity of the token buffer, in 32-bit words. */
const TOKEN_WORDS = 12 * 1024;
/** More replies than fit in an array. V8 would allocate a larger number on the heap. */
const MOST = 0x3fffffff;

export function respReplyFace(instance: CodecInstance<RespReplyExports>): RespReplyFace {
  const writer = new RespWriter();
  const model = new RespModel();

  return {
    parseReply(bytes, offset = 0) {
      const value = model.scalar(bytes, offset, 0);
      if (value !== undefined) return { status: "complete", value, end: model.end };
      const { values, end, wanted, error } = parseTokens(instance, model, bytes, offset, 1);
      if (values.length === 1) return { status: "complete", value: values[0]!, end };
      if (error !== null) return { status: "error", error };
      return { status: "incomplete", wanted: Math.max(wanted, 1) };
    },
    parseReplies: (bytes, offset = 0) => parseReplies(instance, model, bytes, offset),
    writeReply(value, protocol) {
      writer.protocol = protocol;
      try {
        writeValue(writer, value);
        return writer.view().slice();
      } finally {
        writer.clear();
      }
    },
  };
}

/** Parses all complete replies. */
export function parseReplies<Value>(
  instance: CodecInstance<RespReplyExports>,
  model: ReplyModel<Value>,
  bytes: Uint8Array,
  offset: number,
): Ending & { readonly values: Value[] } {
  const values = model.leading(bytes, offset);
  if (values === undefined) return parseTokens(instance, model, bytes, offset);
  const { end } = model;
  if (end === bytes.length) return { values, end, status: "complete", wanted: 0, error: null };
  const rest = parseTokens(instance, model, bytes, end);
  rest.values = values.concat(rest.values);
  return rest;
}

/** Parses up to `most` replies in WebAssembly. */
function parseTokens<Value>(
  instance: CodecInstance<RespReplyExports>,
  model: ReplyModel<Value>,
  bytes: Uint8Array,
  offset: number,
  most = MOST,
): Ending & { values: Value[] } {
  const first = most === 1 ? FIRST_WINDOW_BYTES : WINDOW_BYTES;
  if (offset !== 0 || bytes.length > first)
    return parseWindows(instance, model, bytes, offset, first, most);
  const { values, consumed: end, status, wanted } = parseWindow(instance, model, bytes, most);
  if (status > WINDOW_INCOMPLETE)
    return { values, end, status: "error", wanted: 0, error: errorOf(status) };
  return { values, end, status: status === 0 ? "complete" : "incomplete", wanted, error: null };
}

function parseWindows<Value>(
  instance: CodecInstance<RespReplyExports>,
  model: ReplyModel<Value>,
  bytes: Uint8Array,
  offset: number,
  firstBytes: number,
  most: number,
): Ending & { values: Value[] } {
  let values: Value[] | undefined;
  const parse = (window: Uint8Array) => {
    const result = parseWindow(instance, model, window, most, values);
    values = result.values;
    return result;
  };
  const { end, status, wanted, error } = inWindows(bytes, offset, firstBytes, parse, errorOf);
  return { values: values!, end, status, wanted, error };
}

/** Parses one window, and appends its replies to those of the `earlier` windows. */
function parseWindow<Value>(
  instance: CodecInstance<RespReplyExports>,
  model: ReplyModel<Value>,
  window: Uint8Array,
  most: number,
  earlier?: Value[],
): WindowResult & { readonly values: Value[] } {
  const { replyIndex } = instance.exports;
  const { length } = window;
  // A token takes three words, and the shortest value that produces one takes three bytes.
  let capacity = Math.min(TOKEN_WORDS, HEADER_WORDS + 3 + length);
  const input = instance.place(window, capacity * 4 + 4);
  const out = (input + length + 3) & ~3;
  let values = earlier;
  let consumed = 0;
  while (true) {
    const left = most - (values?.length ?? 0);
    const status = replyIndex(input + consumed, length - consumed, out, capacity, left);
    const data = instance.data;
    const read = data.getUint32(out + PARSED_AT.read, true);
    const replies = data.getUint32(out + PARSED_AT.count, true);
    const rest = consumed === 0 ? window : window.subarray(consumed);
    const builder = model.builder(data, out + HEADER_WORDS * 4, rest);
    if (values === undefined) values = build(builder, replies);
    else for (let i = 0; i < replies; i++) values.push(builder.value());
    consumed += read;
    if (status !== RESP_STATUS.tokensFull) {
      const wanted = data.getUint32(out + PARSED_AT.wanted, true);
      return { values, consumed, status, wanted, done: replies === left };
    }
    if (read === 0) {
      capacity = Math.min(capacity * 4, HEADER_WORDS + 3 + length);
      instance.reserve(out + capacity * 4 - input);
    }
  }
}

/** Allocates the array once, because growing it takes a tenth of the time of a batch. */
function build<Value>(builder: { value(): Value }, count: number): Value[] {
  const values = new Array<Value>(count);
  for (let i = 0; i < count; i++) values[i] = builder.value();
  return values;
}

const TEXT = new TextEncoder();
const CRLF = TEXT.encode("\r\n");

function writeValue(writer: RespWriter, value: RespValue): void {
  const resp3 = writer.protocol === 3;
  switch (value.type) {
    case "simple":
      writer.simple(line(value.text));
      break;
    case "error":
      writer.error(line(value.text));
      break;
    case "integer":
      writer.integer(value.value);
      break;
    case "bulk":
      writer.bulk(value.bytes);
      break;
    case "null":
      writer.null();
      break;
    case "null-array":
      writer.nullArray();
      break;
    case "boolean":
      writer.boolean(value.value);
      break;
    case "double":
      writer.double(value.value);
      break;
    case "big-number":
      writer.bigNumber(value.value);
      break;
    case "bulk-error":
      if (resp3) writeBulk(writer, "!", value.bytes);
      else writer.error(latin1(value.bytes));
      break;
    case "verbatim":
      if (resp3) writeVerbatim(writer, value.format, value.bytes);
      else writer.bulk(value.bytes);
      break;
    case "array":
    case "set":
    case "push":
      writer[value.type](value.items.length);
      for (const item of value.items) writeValue(writer, item);
      break;
    case "map":
      writer.map(value.entries.length);
      writeEntries(writer, value.entries);
      break;
    case "attribute":
      if (resp3) {
        writer.raw(TEXT.encode(`|${value.entries.length}\r\n`));
        writeEntries(writer, value.entries);
      }
      writeValue(writer, value.value);
      break;
  }
}

function writeEntries(writer: RespWriter, entries: readonly RespEntry[]): void {
  for (const [key, value] of entries) {
    writeValue(writer, key);
    writeValue(writer, value);
  }
}

function writeBulk(writer: RespWriter, type: string, bytes: Uint8Array): void {
  writer.raw(TEXT.encode(`${type}${bytes.length}\r\n`));
  writer.raw(bytes);
  writer.raw(CRLF);
}

function writeVerbatim(writer: RespWriter, format: string, bytes: Uint8Array): void {
  writer.raw(TEXT.encode(`=${bytes.length + 4}\r\n`));
  writer.raw(fromLatin1(`${format}:`));
  writer.raw(bytes);
  writer.raw(CRLF);
}

/**
 * Converts text to the form that RespWriter expects for a line: one character per UTF-8 byte, and
 * no CR or LF.
 */
function line(text: string): string {
  const safe = /[\r\n]/.test(text) ? text.replace(/[\r\n]/g, " ") : text;
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the range is that of ASCII
  return /^[\x00-\x7f]*$/.test(safe) ? safe : latin1(TEXT.encode(safe));
}
