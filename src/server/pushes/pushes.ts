// Interfaces for sending RESP3 pushes, the messages that a client receives without a request.

import type { RespWriter } from "../../codec/resp-writer.ts";

/** A client, as seen by a source of pushes. */
export interface PushedClient {
  /** Bytes that the client has not read yet, including replies that wait for other nodes. */
  readonly unsentBytes: number;
  /** Sends the push that `write` encodes, after all earlier replies. */
  push(write: (push: RespWriter) => void): void;
  /**
   * Registers a source of pushes, which exempts the client from the idle timeout. Returns a
   * function that unregisters it.
   */
  addPusher(pusher: Pusher): () => void;
}

/** A source of pushes, which is notified about the client's connection. */
export interface Pusher {
  /** Called when the client's output buffer has drained. */
  drained(): void;
  /** Called when the client has disconnected. */
  closed(): void;
}
