/**
 * The binary protocol of memcached, which is not spoken here: who begins with it is told so in it, since a line of text would leave such
 * a client waiting. Requests and answers begin alike:
 *
 *   0 magic (0x80 request, 0x81 answer)   1 opcode   2 bytes of the key (u16)   4 bytes of extras   5 data type
 *   6 vbucket, or status (u16)   8 bytes behind the header (u32)   12 opaque: comes back as it was sent (u32)   16 cas (u64)
 */

import type { MemcachedRun } from "../../codec/memcached-relay.ts";

const REQUEST = 0x80;
const ANSWER = 0x81;
export const BINARY_HEADER_BYTES = 24;
/** "Unknown command", which clients of every kind take for an error. */
const UNKNOWN_COMMAND = 0x81;

const TEXT = new TextEncoder().encode(
  "this address supports only the memcached text protocol: set the client to text (ASCII)",
);

/** Whether what a client begins with is of the binary protocol. No line of text begins so. */
export function isBinary(bytes: Uint8Array, at = 0): boolean {
  return bytes[at] === REQUEST;
}

/** The answer to the request whose header begins at `at`. */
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

/** What the relay of a server reads of such a request, which comes from `at` up to `limit` at least. */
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
