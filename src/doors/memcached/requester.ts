// The view of a client that memcached commands work with, and the result of running a request.

import type { ReplyBuffer } from "./reply-buffer.ts";

/** The client that sent a request. */
export interface Requester {
  readonly replies: ReplyBuffer;
  /** Number of keys of the current request that have been answered. */
  keysDone: number;
  /** True if output must drain before more replies are written. */
  readonly mustWait: boolean;
  /** Returns true if a value of this size must wait for other clients to read their replies. */
  defers?(bytes: number): boolean;
}

/**
 * The result of running a request: it is complete, it continues after output drains, or the
 * connection must close.
 */
export type Ran = "answered" | "held" | "quit";
