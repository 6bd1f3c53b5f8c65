/**
 * Builds memcached request and reply objects from the records written by the WebAssembly parsers
 * (assembly/codec/memcached-request.ts and memcached-reply.ts).
 */
import { latin1 } from "../base/latin1.ts";
import {
  MEMCACHED,
  MEMCACHED_KEYWORD,
  MEMCACHED_REPLY_AT,
  MEMCACHED_REQUEST_AT,
} from "../base/layouts/codec.ts";
import { CodecError } from "./codec-error.ts";
import {
  MEMCACHED_STATUSES,
  type MemcachedInvalid,
  type MemcachedReply,
  type MemcachedRequest,
  type MemcachedValue,
} from "./memcached-message.ts";

/** The order must match COMMANDS in assembly/codec/memcached-request.ts. */
export const MEMCACHED_COMMANDS = [
  "get",
  "gets",
  "gat",
  "gats",
  "set",
  "add",
  "replace",
  "append",
  "prepend",
  "cas",
  "incr",
  "decr",
  "touch",
  "delete",
  "flush_all",
  "version",
  "verbosity",
  "stats",
  "quit",
  "mg",
  "ms",
  "md",
  "ma",
  "me",
  "mn",
] as const;

const BAD_LINE = "CLIENT_ERROR bad command line format";

/**
 * The error code, memcached's reply and a description for each parser status that affects only one
 * line. The first entry is status 2.
 */
const LINE_ERRORS: readonly (readonly [code: string, reply: string, text: string])[] = [
  ["MEMCACHED_BAD_COMMAND", "ERROR", "unknown command, or wrong number of arguments"],
  ["MEMCACHED_BAD_LINE", BAD_LINE, "an argument is malformed"],
  ["MEMCACHED_BAD_KEY", BAD_LINE, "a key is longer than 250 bytes, or contains NUL"],
  [
    "MEMCACHED_BAD_DELETE",
    `${BAD_LINE}.  Usage: delete <key> [noreply]`,
    "delete takes a key, 0 and noreply at most",
  ],
  [
    "MEMCACHED_BAD_DELTA",
    "CLIENT_ERROR invalid numeric delta argument",
    "the delta is not a 64-bit number",
  ],
  [
    "MEMCACHED_BAD_EXPTIME",
    "CLIENT_ERROR invalid exptime argument",
    "the time is not a number of seconds",
  ],
  ["MEMCACHED_BAD_CHUNK", "CLIENT_ERROR bad data chunk", "CR LF is missing after the data"],
  [
    "MEMCACHED_TOO_LARGE",
    "SERVER_ERROR object too large for cache",
    "the value is longer than the limit",
  ],
];

/**
 * Returns memcached's reply to a line with this parser status, or undefined if the status is not a
 * line error.
 */
export function memcachedLineReply(status: number): string | undefined {
  return LINE_ERRORS[status - 2]?.[1];
}

/** Builds a request from the record at `at`. */
export function buildMemcachedRequest(
  data: DataView,
  at: number,
  bytes: Uint8Array,
): MemcachedRequest | MemcachedInvalid {
  const number = data.getUint32(at + MEMCACHED_REQUEST_AT.command, true);
  if ((number & MEMCACHED.inError) !== 0) {
    const [code, reply, text] = LINE_ERRORS[(number & ~MEMCACHED.inError) - 2]!;
    const error = new CodecError(code, `${text}: nothing was done`);
    return {
      command: "invalid",
      error,
      reply,
      line: viewAt(data, at + MEMCACHED_REQUEST_AT.data, bytes),
    };
  }
  const command = MEMCACHED_COMMANDS[number]!;
  const words = data.getUint32(at + MEMCACHED_REQUEST_AT.argumentCount, true);
  const word = (i: number) => viewAt(data, at + MEMCACHED_REQUEST_AT.arguments + i * 8, bytes);
  const noreply = () => data.getUint32(at + MEMCACHED_REQUEST_AT.noreply, true) === 1;
  const exptime = () =>
    data.getInt32(at + MEMCACHED_REQUEST_AT.exptime + 4, true) * 2 ** 32 +
    data.getUint32(at + MEMCACHED_REQUEST_AT.exptime, true);
  const value = () => viewAt(data, at + MEMCACHED_REQUEST_AT.data, bytes);
  const flags = () => data.getUint32(at + MEMCACHED_REQUEST_AT.flags, true);
  const tokens = (from: number) => {
    const all: string[] = [];
    for (let i = from; i < words; i++) all.push(latin1(word(i)));
    return all;
  };
  const keys = () => {
    const all: Uint8Array[] = [];
    for (let i = 0; i < words; i++) all.push(word(i));
    return all;
  };
  switch (command) {
    case "get":
    case "gets":
      return { command, keys: keys() };
    case "gat":
    case "gats":
      return { command, exptime: exptime(), keys: keys() };
    case "set":
    case "add":
    case "replace":
    case "append":
    case "prepend":
      return {
        command,
        key: word(0),
        flags: flags(),
        exptime: exptime(),
        value: value(),
        noreply: noreply(),
      };
    case "cas":
      return {
        command,
        key: word(0),
        flags: flags(),
        exptime: exptime(),
        value: value(),
        cas: data.getBigUint64(at + MEMCACHED_REQUEST_AT.number, true),
        noreply: noreply(),
      };
    case "incr":
    case "decr":
      return {
        command,
        key: word(0),
        delta: data.getBigUint64(at + MEMCACHED_REQUEST_AT.number, true),
        noreply: noreply(),
      };
    case "touch":
      return { command, key: word(0), exptime: exptime(), noreply: noreply() };
    case "delete":
      return { command, key: word(0), noreply: noreply() };
    case "flush_all":
      return { command, delay: exptime(), noreply: noreply() };
    case "verbosity":
      return { command, level: flags(), noreply: noreply() };
    case "stats":
      return { command, tokens: tokens(0) };
    case "version":
    case "quit":
    case "mn":
      return { command };
    case "ms":
      return { command, key: word(0), value: value(), tokens: tokens(1) };
    case "mg":
    case "md":
    case "ma":
    case "me":
      return { command, key: word(0), tokens: tokens(1) };
  }
}

/**
 * Reply keywords, numbered from 1. The order must match WORDS in assembly/codec/memcached-reply.ts.
 */
const VALUE = MEMCACHED_KEYWORD.value;
const STAT = MEMCACHED_KEYWORD.stat;
const END = MEMCACHED_KEYWORD.end;
const VA = MEMCACHED_KEYWORD.va;
const FIRST_STATUS = 5;
const ERROR = 14;
const VERSION = 17;
const FIRST_META = 18;
const ME = 23;
const ERROR_COLON = 24;
const NUMBER = MEMCACHED_KEYWORD.number;
const ERROR_KINDS = ["ERROR", "CLIENT_ERROR", "SERVER_ERROR"] as const;
const META_CODES = ["HD", "EN", "NF", "NS", "EX"] as const;

/** Builds a reply from the records at `at`. Also returns the address of the next record. */
export function buildMemcachedReply(
  data: DataView,
  at: number,
  bytes: Uint8Array,
): [reply: MemcachedReply, next: number] {
  const values: MemcachedValue[] = [];
  const stats: [string, string][] = [];
  while (true) {
    const word = data.getUint32(at, true);
    const text = viewAt(data, at + MEMCACHED_REPLY_AT.text, bytes);
    const next = at + MEMCACHED.replyBytes;
    switch (word) {
      case VALUE: {
        const cas = data.getBigUint64(at + MEMCACHED_REPLY_AT.number, true);
        values.push({
          key: text,
          flags: data.getUint32(at + MEMCACHED_REPLY_AT.flags, true),
          value: viewAt(data, at + MEMCACHED_REPLY_AT.data, bytes),
          cas: cas === 0n ? null : cas,
        });
        break;
      }
      case STAT:
        stats.push(nameAndValue(latin1(text)));
        break;
      case END:
        if (stats.length > 0) return [{ type: "stats", stats }, next];
        return [{ type: "values", values }, next];
      case VA:
        return [
          {
            type: "meta-value",
            value: viewAt(data, at + MEMCACHED_REPLY_AT.data, bytes),
            tokens: split(latin1(text)),
          },
          next,
        ];
      case NUMBER:
        return [
          { type: "number", value: data.getBigUint64(at + MEMCACHED_REPLY_AT.number, true) },
          next,
        ];
      case VERSION:
        return [{ type: "version", version: latin1(text) }, next];
      case ME:
        return [{ type: "meta-debug", tokens: split(latin1(text)) }, next];
      case ERROR_COLON:
        return [{ type: "error", kind: "ERROR", text: latin1(text) }, next];
      default: {
        const status = MEMCACHED_STATUSES[word - FIRST_STATUS];
        if (status !== undefined) return [{ type: "status", status }, next];
        const kind = ERROR_KINDS[word - ERROR];
        if (kind !== undefined) return [{ type: "error", kind, text: latin1(text) }, next];
        const code = META_CODES[word - FIRST_META]!;
        return [{ type: "meta", code, tokens: split(latin1(text)) }, next];
      }
    }
    at = next;
  }
}

function nameAndValue(text: string): [string, string] {
  const space = text.indexOf(" ");
  return space < 0 ? [text, ""] : [text.slice(0, space), text.slice(space + 1)];
}

function split(text: string): string[] {
  return text.split(" ").filter((token) => token !== "");
}

/** Returns the view of `bytes` described by the offset and length stored at `at`. */
function viewAt(data: DataView, at: number, bytes: Uint8Array): Uint8Array {
  const offset = bytes.byteOffset + data.getUint32(at, true);
  return new Uint8Array(bytes.buffer, offset, data.getUint32(at + 4, true));
}
