/** Finds the byte range of each RESP message, so that a proxy can forward it unchanged. */

import { REPLY_SCANNER } from "../base/layouts/codec.ts";
import type { CodecInstance } from "./instance.ts";
import { errorOf, type RespReplyExports } from "./resp-reply.ts";
import type { Messages } from "./stream-reader.ts";
import { type Ending, inWindows, WINDOW_BYTES } from "./windows.ts";

/** One whole message, as it was sent. */
export interface RawMessage {
  /** The encoded message. It may be a view of the last chunk. */
  readonly bytes: Uint8Array;
  /** The offset of the first byte in the stream, counted over all chunks. */
  readonly start: number;
  /** The offset in the stream after the last byte. */
  readonly end: number;
}

/** One whole command, as it was sent. */
export interface RawRequest extends RawMessage {
  /** The arguments, starting with the command name. */
  readonly command: Uint8Array[];
}

/** The resumable scanners of assembly/codec/resp-request.ts and resp-reply.ts. */
export interface ScannerExports extends RespReplyExports {
  requestResume(pos: number, left: number): void;
  parseRequest(end: number, index: 0, capacity: 0, unauthenticated: boolean): number;
  readonly requestPos: WebAssembly.Global;
  readonly requestLeft: WebAssembly.Global;
  readonly requestArgc: WebAssembly.Global;
  readonly requestWanted: WebAssembly.Global;
  scanReply(pos: number, end: number, state: number, out: 0, outEnd: 0, base: 0): number;
  readonly replyPos: WebAssembly.Global;
  readonly replyWanted: WebAssembly.Global;
}

type Instance = CodecInstance<ScannerExports>;

/**
 * Adds their ranges to the `commands` that have been parsed from all of `bytes`. `base` is the
 * offset of `bytes` in the stream.
 */
export function rawRequests(
  instance: Instance,
  bytes: Uint8Array,
  base: number,
  commands: readonly Uint8Array[][],
): RawRequest[] {
  const { requestResume, parseRequest, requestPos, requestArgc, requestWanted } = instance.exports;
  const values: RawRequest[] = [];
  const scan = (pos: number, end: number) => {
    requestResume(pos, 0);
    return parseRequest(end, 0, 0, false);
  };
  forEachRange(instance, bytes, scan, requestPos, requestWanted, (start, end) => {
    if (requestArgc.value === 0) return;
    const command = commands[values.length]!;
    values.push({
      bytes: bytes.subarray(start, end),
      start: base + start,
      end: base + end,
      command,
    });
  });
  return values;
}

/** Returns the complete replies in `bytes`, whose offset in the stream is `base`. */
export function rawReplies(
  instance: Instance,
  bytes: Uint8Array,
  base: number,
): Messages<RawMessage> & Ending {
  const { scanReply, replyPos, replyWanted } = instance.exports;
  const values: RawMessage[] = [];
  const scan = (pos: number, end: number, state: number) => {
    instance.bytes.fill(0, state, state + REPLY_SCANNER.stateBytes);
    return scanReply(pos, end, state, 0, 0, 0);
  };
  const ending = forEachRange(instance, bytes, scan, replyPos, replyWanted, (start, end) => {
    values.push({ bytes: bytes.subarray(start, end), start: base + start, end: base + end });
  });
  return { values, ...ending };
}

/**
 * Calls `found` with the range of each complete message. `scan` reads one message and returns its
 * status, and the scanner stores its results in `position` and `wanted`.
 */
function forEachRange(
  instance: Instance,
  bytes: Uint8Array,
  scan: (pos: number, end: number, state: number) => number,
  position: WebAssembly.Global,
  wanted: WebAssembly.Global,
  found: (start: number, end: number) => void,
): Ending {
  function scanWindow(window: Uint8Array, offset: number) {
    const state = instance.reserve(REPLY_SCANNER.stateBytes + window.length);
    const input = state + REPLY_SCANNER.stateBytes;
    instance.bytes.set(window, input);
    let consumed = 0;
    let status = 0;
    while (consumed < window.length) {
      status = scan(input + consumed, input + window.length, state);
      if (status !== 0) break;
      const end = position.value - input;
      found(offset + consumed, offset + end);
      consumed = end;
    }
    return { consumed, status, wanted: wanted.value, done: false };
  }
  return inWindows(bytes, 0, WINDOW_BYTES, scanWindow, errorOf);
}
