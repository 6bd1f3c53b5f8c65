/**
 * Adapts the errors of a lost majority to the clients of a plain port. Such clients wait for a
 * server that is down or replies with LOADING, but do not know CLUSTERDOWN: Celery and RQ workers
 * exit. Clients may retry after LOADING, so it is only for commands that certainly had no effect.
 */
import { latin1 } from "../base/latin1.ts";
import { ABANDONED } from "../base/outcome-texts.ts";
import { isError, itemEnd } from "./encoded-replies.ts";
import type { Origin } from "./origin.ts";

const LOADING = new TextEncoder().encode("-LOADING ");
const MAX_PREFIX_BYTES = 128;
/** The first command of the transactions in which Celery records and acknowledges a delivery. */
const OF_CELERY = /^\*\d\r\n\$4\r\nZ(?:ADD|REM)\r\n\$\d+\r\n.*unacked_index\r\n/;

const headOf = (bytes: Uint8Array, at = 0): string =>
  latin1(bytes.subarray(at, at + MAX_PREFIX_BYTES));

/**
 * Puts LOADING before each CLUSTERDOWN for the client of a plain port. Returns `replies` itself if
 * nothing changes. A reply must begin at `start`, and the last reply may be incomplete.
 */
export function withLoading(
  origin: Origin | undefined,
  replies: Uint8Array,
  start = 0,
): Uint8Array {
  if (origin?.isPlain?.() !== true) return replies;
  const starts: number[] = [];
  for (let at = start; at < replies.length; at = itemEnd(replies, at)) {
    const head = isError(replies.subarray(at)) ? headOf(replies, at) : "";
    // The client of an abandoned command has left.
    if (head.startsWith("-CLUSTERDOWN ") && !head.startsWith(ABANDONED, 1)) starts.push(at);
  }
  if (starts.length === 0) return replies;
  const result = new Uint8Array(replies.length + starts.length * (LOADING.length - 1));
  result.set(replies.subarray(0, starts[0]));
  for (const [i, at] of starts.entries()) {
    const to = at + i * (LOADING.length - 1);
    result.set(LOADING, to);
    result.set(replies.subarray(at + 1, starts[i + 1]), to + LOADING.length);
  }
  return result;
}

/**
 * Returns true if a worker's request should get a closed connection instead of `reply`, as after a
 * crash of Redis. No error both says that the outcome is unknown and keeps a worker running. This is
 * only for blocking commands and Celery's own transactions. Other writes get the error, because many
 * clients resend them after a closed connection.
 */
export const endsWorker = (origin: Origin | undefined, reply: Uint8Array): boolean =>
  headOf(reply).startsWith("-UNKNOWN CLUSTERDOWN ") && origin?.isPlain?.() === true;

/** Returns true if `requests`, the body of a transaction, is a Celery worker's bookkeeping. */
export const isOfCelery = (requests: Uint8Array): boolean => OF_CELERY.test(headOf(requests));
