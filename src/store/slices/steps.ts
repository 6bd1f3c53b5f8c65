import type { Reply } from "../reply.ts";

/**
 * The work of a command that goes over very much, in steps: each takes well under a millisecond,
 * and between two of them others may write. What it answers is as of one moment all the same: a
 * Capture or a KeyListing sees to that. A step may yield whom it has to wait for.
 */
export type Steps = Generator<Unfinished | undefined, void, void>;

/** Something in steps that others wait for. */
export interface Unfinished {
  /** Does all that is left of it now. */
  finish(): void;
  readonly over: Promise<void>;
}

/**
 * What a command leaves to be done in steps. It must not use the command's arguments, which are
 * gone by then.
 */
export interface LongWork {
  /** Writes the command's reply, or throws before it has written anything. */
  steps(reply: LongReply): Steps;
  /** Bytes of the reply that wait in memory. */
  readonly heldBytes?: number;
  /**
   * Whether so much is kept for it because of what others write that it may not wait for a slow
   * client.
   */
  readonly isPressed?: boolean;
}

/** Where a long reply goes. */
export interface LongReply extends Reply {
  readonly protocol: 2 | 3;
  /**
   * So many bytes are to come: throws ReplyTooLong, with nothing written, where they are more than
   * a reply may have.
   */
  expect(bytes: number): void;
  /** The same check for a reply that is still being collected, so that its memory stays bounded. */
  checkLimit(bytes: number): void;
  /** Most bytes of the reply. */
  readonly limitBytes: number;
  /** Replies that are RESP already, in a form that both protocols have. */
  raw(bytes: Uint8Array): void;
}

/** Does all steps now, with nobody in between. */
export function runNow(steps: Steps): void {
  for (const first of steps) first?.finish();
}
