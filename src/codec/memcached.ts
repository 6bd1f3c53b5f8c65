/**
 * Parses and writes the memcached text protocol. Wraps assembly/codec/memcached-request.ts and
 * memcached-reply.ts.
 */

import { MEMCACHED_STATUS, PARSED_AT } from "../base/layouts/codec.ts";
import { CodecError } from "./codec-error.ts";
import type { CodecInstance, CodecMemoryExports } from "./instance.ts";
import { buildMemcachedReply, buildMemcachedRequest } from "./memcached-build.ts";
import type { MemcachedInvalid, MemcachedReply, MemcachedRequest } from "./memcached-message.ts";
import { writeMemcachedReply, writeMemcachedRequest } from "./memcached-write.ts";
import { type Ending, errorsOf, FIRST_WINDOW_BYTES, inWindows, WINDOW_BYTES } from "./windows.ts";

/** Default maximum value length, in bytes. */
export const MAX_MEMCACHED_VALUE_BYTES = 64 * 1024 * 1024;

/** Upper bound for `maxValueBytes`. */
const HIGHEST_LIMIT_BYTES = 0x7ffffffd;

export interface MemcachedLimits {
  /** Maximum value length in bytes. Defaults to 64 MiB. */
  readonly maxValueBytes?: number;
}

/**
 * The result of `parseMemcachedRequests()`. The status "error" means that a line was too long and
 * the connection must be closed.
 */
export interface MemcachedRequests extends Ending {
  /**
   * The requests in input order. Respond to an "invalid" entry with its `reply`. The connection can
   * stay open.
   */
  readonly requests: (MemcachedRequest | MemcachedInvalid)[];
  /**
   * Number of bytes after the end of the input that belong to a rejected value. The caller must
   * skip them.
   */
  readonly discard: number;
}

/** The result of `parseMemcachedReply()`. */
export type MemcachedReplyResult =
  | { readonly status: "complete"; readonly reply: MemcachedReply; readonly end: number }
  | { readonly status: "incomplete"; readonly wanted: number }
  | { readonly status: "error"; readonly error: CodecError };

/** The result of `parseMemcachedReplies()`. */
export interface MemcachedReplies extends Ending {
  readonly replies: MemcachedReply[];
}

export interface MemcachedFace {
  /**
   * Parses all complete requests starting at `offset` (memcached, doc/protocol.txt). A key can have
   * up to 250 bytes, and any byte except space, LF and NUL. A line can have up to 64 KiB, and that
   * of get or gets up to 64 MiB and 1,048,576 keys. The returned keys and values are views of `bytes`.
   *
   * The value of an invalid request is skipped if its length can be read.
   * An invalid line has one of these codes: MEMCACHED_BAD_COMMAND, MEMCACHED_BAD_LINE,
   * MEMCACHED_BAD_KEY, MEMCACHED_BAD_DELETE, MEMCACHED_BAD_DELTA, MEMCACHED_BAD_EXPTIME,
   * MEMCACHED_BAD_CHUNK, MEMCACHED_TOO_LARGE. The only fatal error is MEMCACHED_LONG_LINE.
   */
  parseMemcachedRequests(
    bytes: Uint8Array,
    offset?: number,
    limits?: MemcachedLimits,
  ): MemcachedRequests;
  /**
   * Encodes a request, including its data block.
   *
   * Throws CodecError MEMCACHED_BAD_KEY or MEMCACHED_BAD_TOKEN if the server would misread a key or
   * token, and MEMCACHED_LONG_LINE if the line is too long to be parsed.
   */
  writeMemcachedRequest(request: MemcachedRequest): Uint8Array;
  /**
   * Parses the reply that starts at `offset`. All VALUE or STAT lines up to END form one reply. If
   * the server sends an error among those lines, the error replaces the lines before it. The
   * returned values are views of `bytes`.
   *
   * Error codes: MEMCACHED_BAD_WORD, MEMCACHED_BAD_REPLY_LINE, MEMCACHED_NO_CRLF,
   * MEMCACHED_LONG_VALUE, MEMCACHED_LONG_LINE.
   */
  parseMemcachedReply(
    bytes: Uint8Array,
    offset?: number,
    limits?: MemcachedLimits,
  ): MemcachedReplyResult;
  /** Parses all complete replies starting at `offset`. See `parseMemcachedReply`. */
  parseMemcachedReplies(
    bytes: Uint8Array,
    offset?: number,
    limits?: MemcachedLimits,
  ): MemcachedReplies;
  /**
   * Encodes a reply, including its data blocks. Throws the same errors as `writeMemcachedRequest`.
   */
  writeMemcachedReply(reply: MemcachedReply): Uint8Array;
}

export interface MemcachedExports extends CodecMemoryExports {
  memcachedIndex(
    input: number,
    length: number,
    maxBytes: number,
    most: number,
    out: number,
    capacity: number,
  ): number;
  memcachedReplyIndex(
    input: number,
    length: number,
    maxBytes: number,
    most: number,
    out: number,
    capacity: number,
  ): number;
}

const replyErrorOf = errorsOf("memcached reply", [
  ["MEMCACHED_BAD_WORD", "the first word is unexpected"],
  ["MEMCACHED_BAD_REPLY_LINE", "a line is malformed"],
  ["MEMCACHED_NO_CRLF", "a data block is not followed by CR LF"],
  ["MEMCACHED_LONG_VALUE", "a data block is longer than the limit"],
  ["MEMCACHED_LONG_LINE", "a line is longer than 64 KiB"],
]);

/** Creates the only request error that affects more than a single line. */
const longLine = () =>
  new CodecError(
    "MEMCACHED_LONG_LINE",
    "CLIENT_ERROR line too long: a command line is longer than 64 KiB, or a get has more than 64 MiB or 1,048,576 keys; the connection cannot be read any further",
  );

const REQUEST_HEADER_WORDS = 6;
const REPLY_HEADER_WORDS = 5;
/** Initial capacity of the record buffer, in 32-bit words. */
const RECORD_WORDS = 16 * 1024;
const MOST = 0xffffffff;

type Index = MemcachedExports["memcachedIndex"];

export function memcachedFace(instance: CodecInstance<MemcachedExports>): MemcachedFace {
  const { memcachedIndex, memcachedReplyIndex } = instance.exports;

  /**
   * Runs the parser `index` over the input. After each parser call, `take` reads the records at
   * `out` in WebAssembly memory, whose offsets are relative to `window`. `take` returns the number
   * of bytes to skip after the window.
   */
  function run(
    index: Index,
    full: number,
    bytes: Uint8Array,
    offset: number,
    limits: MemcachedLimits,
    most: number,
    errorOf: (status: number) => CodecError,
    take: (data: DataView, out: number, window: Uint8Array) => number,
  ): Ending & { readonly discard: number } {
    const maxBytes = limitOf(limits);
    let left = most;
    let discard = 0;

    function parseWindow(window: Uint8Array, windowOffset: number) {
      const { length } = window;
      let capacity = Math.min(RECORD_WORDS, 32 + length * 11);
      const input = instance.place(window, capacity * 4 + 4);
      const out = (input + length + 3) & ~3;
      let consumed = 0;
      while (true) {
        const status = index(input + consumed, length - consumed, maxBytes, left, out, capacity);
        const data = instance.data;
        const read = data.getUint32(out + PARSED_AT.read, true);
        left -= data.getUint32(out + PARSED_AT.count, true);
        const beyond = take(data, out, consumed === 0 ? window : window.subarray(consumed));
        consumed += read;
        if (beyond > 0) {
          const passed = Math.min(beyond, bytes.length - windowOffset - length);
          discard = beyond - passed;
          return { consumed: consumed + passed, status, wanted: 0, done: false };
        }
        if (status !== full) {
          return {
            consumed,
            status,
            wanted: data.getUint32(out + PARSED_AT.wanted, true),
            done: left === 0,
          };
        }
        if (read === 0) {
          capacity *= 4;
          instance.reserve(out + capacity * 4 - input);
        }
      }
    }

    const first = most === 1 ? FIRST_WINDOW_BYTES : WINDOW_BYTES;
    return { ...inWindows(bytes, offset, first, parseWindow, errorOf), discard };
  }

  function parseReplies(
    bytes: Uint8Array,
    offset: number,
    limits: MemcachedLimits,
    most: number,
  ): MemcachedReplies {
    const replies: MemcachedReply[] = [];
    const { discard: _, ...ending } = run(
      memcachedReplyIndex,
      MEMCACHED_STATUS.replyFull,
      bytes,
      offset,
      limits,
      most,
      replyErrorOf,
      (data, out, window) => {
        let at = out + REPLY_HEADER_WORDS * 4;
        for (let left = data.getUint32(out + PARSED_AT.count, true); left > 0; left--) {
          const [reply, next] = buildMemcachedReply(data, at, window);
          replies.push(reply);
          at = next;
        }
        return 0;
      },
    );
    return { replies, ...ending };
  }

  return {
    parseMemcachedRequests(bytes, offset = 0, limits = {}) {
      const requests: (MemcachedRequest | MemcachedInvalid)[] = [];
      const take = (data: DataView, out: number, window: Uint8Array) => {
        let at = out + REQUEST_HEADER_WORDS * 4;
        for (let left = data.getUint32(out + PARSED_AT.count, true); left > 0; left--) {
          requests.push(buildMemcachedRequest(data, at, window));
          at += data.getUint32(at, true) * 4;
        }
        return data.getUint32(out + PARSED_AT.discard, true);
      };
      return {
        requests,
        ...run(
          memcachedIndex,
          MEMCACHED_STATUS.recordFull,
          bytes,
          offset,
          limits,
          MOST,
          longLine,
          take,
        ),
      };
    },
    parseMemcachedReply(bytes, offset = 0, limits = {}) {
      const { replies, end, wanted, error } = parseReplies(bytes, offset, limits, 1);
      if (replies.length === 1) return { status: "complete", reply: replies[0]!, end };
      if (error !== null) return { status: "error", error };
      return { status: "incomplete", wanted: Math.max(wanted, 1) };
    },
    parseMemcachedReplies: (bytes, offset = 0, limits = {}) =>
      parseReplies(bytes, offset, limits, MOST),
    writeMemcachedRequest,
    writeMemcachedReply,
  };
}

function limitOf(limits: MemcachedLimits): number {
  return Math.min(limits.maxValueBytes ?? MAX_MEMCACHED_VALUE_BYTES, HIGHEST_LIMIT_BYTES);
}
