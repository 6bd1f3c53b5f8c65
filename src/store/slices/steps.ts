// Types for commands that run in steps.

import type { Progress } from "../../base/progress.ts";
import type { Reply } from "../reply.ts";

/**
 * The work of a long command, in steps of well under a millisecond. Other clients may write between
 * steps, but a snapshot such as a KeyListing keeps the reply consistent as of one point in time. A
 * step may yield other work that it has to wait for.
 */
export type Steps = Generator<Unfinished | undefined, void, void>;

/** Work in progress that other work waits for. */
export interface Unfinished {
  /** Runs all remaining steps immediately. */
  finish(): void;
  readonly over: Promise<void>;
}

/**
 * Work that a command leaves to be done in steps. It must not use the command's arguments, which
 * are no longer valid by then.
 */
export interface LongWork {
  /** Writes the command's reply, or throws before it has written anything. */
  steps(reply: LongReply): Steps;
  /** The number of reply bytes buffered in memory. */
  readonly heldBytes?: number;
  /**
   * True if concurrent writes force so much data to be retained for this work that it must not wait
   * for a slow client.
   */
  readonly isPressed?: boolean;
}

/** The writer of a long reply. */
export interface LongReply extends Reply {
  readonly protocol: 2 | 3;
  /**
   * Announces that `bytes` bytes will follow. Throws ReplyTooLong, with nothing written, if they
   * exceed the reply limit.
   */
  expect(bytes: number): void;
  /** The same check for a reply that is still being collected, so that its memory stays bounded. */
  checkLimit(bytes: number): void;
  /** The maximum size of the reply in bytes. */
  readonly limitBytes: number;
  /** Writes encoded replies, which must be valid in both protocols. */
  raw(bytes: Uint8Array): void;
  /** Writes the bytes from `start` to before `end` as a bulk string. */
  bulkFrom(source: Uint8Array, start: number, end: number): void;
}

/** Runs all steps without interruption. */
export function runNow(steps: Steps, progress?: Progress): void {
  for (const first of steps) {
    first?.finish();
    progress?.report();
  }
}
