// The view of a client that memcached commands work with, and the result of running a request.

import type { Origin } from "../../engine/origin.ts";
import type { ReplyBuffer } from "./reply-buffer.ts";

/** The client that sent a request. */
export interface Requester {
  readonly replies: ReplyBuffer;
  /** Set for a network client of a cluster member. */
  readonly origin?: Origin | undefined;
  /** Number of keys of the current request that have been answered. */
  keysDone: number;
  /** Returns true if the next reply, or a value of this size, must wait until output has drained. */
  mustWait?(bytes?: number): boolean;
  /**
   * Called when a request starts to wait for a pause, with a function that drops it if the client
   * disconnects. Called with undefined when the wait has ended.
   */
  awaitPause?(drop: (() => void) | undefined): void;
}

/**
 * The result of running a request: it is complete, it continues after output drains, or the
 * connection must close.
 */
export type Ran = "answered" | "held" | "quit";
