/**
 * Refuses memcached's binary protocol, which is not supported. The refusal is itself binary,
 * because a text line would leave such a client waiting. Requests and responses have the same
 * header:
 *
 *   0 magic (0x80 request, 0x81 response)   1 opcode   2 key length (u16)   4 extras length
 *   5 data type   6 vbucket or status (u16)   8 body length (u32)
 *   12 opaque, echoed in the response (u32)   16 cas (u64)
 */

import type { MemcachedRun } from "../../codec/memcached-relay.ts";

const REQUEST = 0x80;
const ANSWER = 0x81;
export const BINARY_HEADER_BYTES = 24;
/** The status "Unknown command", which every client treats as an error. */
const UNKNOWN_COMMAND = 0x81;

const TEXT = new TextEncoder().encode(
  "this address supports only the memcached text protocol: set the client to text (ASCII)",
);

/**
 * Returns true if a client's first byte belongs to the binary protocol. No text command starts with
 * that byte.
 */
export function isBinary(bytes: Uint8Array, at = 0): boolean {
  return bytes[at] === REQUEST;
}

/** Builds the error response to the request whose header starts at `at`. */
export function refuseBinary(bytes: Uint8Array, at = 0): Uint8Array {
  const answer = new Uint8Array(BINARY_HEADER_BYTES + TEXT.length);
  const header = new DataView(answer.buffer);
  answer[0] = ANSWER;
  answer[1] = bytes[at + 1]!;
  header.setUint16(6, UNKNOWN_COMMAND);
  header.setUint32(8, TEXT.length);
  answer.set(bytes.subarray(at + 12, at + 16), 12);
  answer.set(TEXT, BINARY_HEADER_BYTES);
  return answer;
}

/**
 * Returns the run that makes the backend relay stop at a binary request. The bytes from `at` to
 * `limit` have arrived so far.
 */
export function binaryRun(at: number, limit: number): MemcachedRun {
  const missing = BINARY_HEADER_BYTES - (limit - at);
  const isWhole = missing <= 0;
  return {
    status: isWhole ? "stop" : "incomplete",
    stop: { kind: "binary" },
    stopEnd: limit,
    end: at,
    answered: 0,
    isMarked: false,
    versions: 0,
    joined: [],
    block: undefined,
    wanted: isWhole ? 0 : missing,
    left: 0,
    resumeAt: at,
  };
}
