/**
 * Parses long input one window at a time, so that scratch memory stays small for input of any
 * length.
 */
import { CodecError } from "./codec-error.ts";

/** Maximum window size in bytes. A window grows beyond this only to fit a single longer message. */
export const WINDOW_BYTES = 256 * 1024;

/** Size of the first window, in bytes, when the caller wants only one message. */
export const FIRST_WINDOW_BYTES = 4096;

/** The result of parsing one window. */
export interface WindowResult {
  /** Total length of the complete messages in the window, in bytes. */
  readonly consumed: number;
  /**
   * 0 if the whole window was consumed, 1 if a message continues beyond the window, and higher for
   * a parse error.
   */
  readonly status: number;
  /** For status 1: the minimum number of bytes needed after the window. */
  readonly wanted: number;
  /** True if all requested messages have been found. */
  readonly done: boolean;
}

/** The status of a window whose last message is incomplete. */
export const WINDOW_INCOMPLETE = 1;

/** Describes where and why a parser stopped. */
export interface Ending {
  /**
   * Offset after the last complete message. Pass the bytes from this offset again when more input
   * arrives.
   */
  readonly end: number;
  /**
   * "incomplete" means that the last message continues beyond the input. "error" means that the
   * bytes after the complete messages are invalid.
   */
  readonly status: "complete" | "incomplete" | "error";
  /**
   * For "incomplete": the minimum number of additional bytes that the next message needs. Otherwise
   * 0.
   */
  readonly wanted: number;
  readonly error: CodecError | null;
}

/** The error code and message for each parser status, starting at status 2. */
export type StatusErrors = readonly (readonly [code: string, text: string])[];

/**
 * Returns a function that converts a parser status to an error. `kind` names the type of message.
 */
export function errorsOf(kind: string, errors: StatusErrors): (status: number) => CodecError {
  return (status) => {
    const [code, text] = errors[status - 2]!;
    return new CodecError(code, `bad ${kind}: ${text}; the connection cannot be read any further`);
  };
}

/**
 * Calls `parse` for successive windows of `bytes`, starting at `offset`. Each window starts where
 * the last complete message ended, and is enlarged if it holds no complete message. `errorOf`
 * converts a status of 2 or higher to an error.
 */
export function inWindows(
  bytes: Uint8Array,
  offset: number,
  firstBytes: number,
  parse: (window: Uint8Array, offset: number) => WindowResult,
  errorOf: (status: number) => CodecError,
): Ending {
  let end = offset;
  let size = firstBytes;
  while (true) {
    const whole = bytes.length - end <= size;
    const window = whole && end === 0 ? bytes : bytes.subarray(end, end + size);
    const { consumed, status, wanted, done } = parse(window, end);
    end += consumed;
    if (status > WINDOW_INCOMPLETE) {
      return { end, status: "error", wanted: 0, error: errorOf(status) };
    }
    if (done || whole) {
      return status === WINDOW_INCOMPLETE
        ? { end, status: "incomplete", wanted, error: null }
        : { end, status: "complete", wanted: 0, error: null };
    }
    if (consumed === 0) size = Math.max(size * 4, window.length + wanted);
    else if (size < WINDOW_BYTES) size = WINDOW_BYTES;
  }
}
