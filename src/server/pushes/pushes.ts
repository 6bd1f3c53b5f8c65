// What a client is sent without asking for it each time, in pushes of RESP 3.

import type { RespWriter } from "../../codec/resp-writer.ts";

/** A client, for who sends it pushes. */
export interface PushedClient {
  /** Bytes that the client has not taken, those that wait for other nodes too. */
  readonly unsentBytes: number;
  /** Sends a push, which `write` writes, behind all that was answered. */
  push(write: (push: RespWriter) => void): void;
  /** From now on the client may be silent for as long as it likes, until the function is called that this returns. */
  addPusher(pusher: Pusher): () => void;
}

/** Who sends pushes, and so has to know what becomes of the client. */
export interface Pusher {
  /** What waited for the client has left. */
  drained(): void;
  /** The client is gone. */
  closed(): void;
}
