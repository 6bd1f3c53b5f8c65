/**
 * Interfaces for the bulk fast path of unencrypted dnode connections, which handles many frames per
 * call without allocating an object for each. An implementation accepts only frames in their usual
 * form and leaves the rest to the calling state machine.
 */

/** The number of frames consumed, and the offset after the last of them. */
export interface Taken {
  readonly count: number;
  readonly end: number;
}

/**
 * Produces requests in bulk for an outgoing connection. The requests have consecutive IDs, and
 * their replies arrive in order.
 */
export interface BulkRequests {
  /**
   * Consumes up to `most` replies from the start of `input`. They belong to the oldest outstanding
   * requests, starting with ID `firstId`.
   */
  takeAnswers(input: Uint8Array, firstId: bigint, most: number): Taken;
  /** Delivers the reply to the oldest outstanding request. */
  answer(payload: Uint8Array): void;
  /** Reports that the `count` oldest requests will never get a reply. */
  unanswered(count: number): void;
  /**
   * Sends any buffered bulk requests. Called before an ordinary request is sent, to preserve order.
   */
  flush(): void;
  /** Sets the ID of the next bulk request. Called after an ordinary request has used an ID. */
  continueAt(id: bigint): void;
}

/**
 * Executes the requests at the start of `input` and passes their replies to `send`. The reply bytes
 * are valid only during that call.
 */
export type AnswerMany = (input: Uint8Array, send: (answers: Uint8Array) => void) => Taken;
