// Protocol-independent interfaces for proxy mode. They connect a client's stream (BackendStream) to
// the code that forwards its requests to the backend.

import type { BackendConnection } from "../backend/connection.ts";
import type { CommandRest } from "../codec/resp-relay.ts";
import type { HeldRequests } from "./held-requests.ts";

/** The reason why a client's next request cannot run yet. */
export type Wait = "replies" | "room" | "connection" | "door" | "pause" | "output" | "budget";

/** The client connection, as seen by the code that forwards its requests. */
export interface RequestClient {
  readonly isClosed: boolean;
  /** True if the client's unsent replies exceed the output limit. */
  readonly isFull: boolean;
  /** True if the client receives unsolicited messages, such as Pub/Sub messages. */
  isSubscribed: boolean;
  /** Suspends the client's requests until goOn() is called with the same reason. */
  waitFor(wait: Wait): undefined;
  goOn(over: Wait): void;
  /**
   * Passes a request to the node's own connection handler. Requires that no reply is outstanding.
   */
  answerHere(bytes: Uint8Array): void;
  /** Sends reply bytes to the client. */
  reply(bytes: Uint8Array): void;
  /**
   * Stops reading. Once all requests are answered, sends `words` (if not empty) and ends the
   * stream.
   */
  endWith(words: string): void;
  /** Ends the stream if it is due to end and all requests have been answered. */
  endWhenDone(): void;
  destroy(): void;
}

/**
 * A run of consecutive requests that can be forwarded together, and a description of what follows
 * it.
 */
export interface RequestRun {
  /**
   * Describes what follows the run:
   * - "end": nothing. The input ends with the run.
   * - "stop": a complete request that needs special handling.
   * - "incomplete": a request that continues beyond the input.
   * - "error": bytes that are not a valid request, so the rest cannot be parsed.
   */
  readonly status: "end" | "stop" | "incomplete" | "error";
  /** The offset just after the run. */
  readonly end: number;
  /**
   * With "stop", the offset just after the special request. It may be beyond the end of the input.
   */
  readonly stopEnd: number;
  /** With "incomplete", the arguments for HeldRequests.expect(). */
  readonly wanted: number;
  readonly resumeAt: number;
  readonly left: number;
}

/** The protocol-specific handling of one client's requests. */
export interface ClientRequests<Run extends RequestRun> {
  /** The number of requests that have not been answered yet. */
  readonly outstanding: number;
  /** True if a blocking command is waiting on the backend. */
  readonly isBlocking: boolean;
  /** True if the backend's output is passed through unparsed. */
  readonly isRaw: boolean;
  /** Finds the run of requests that starts at `at` and does not extend beyond `limit`. */
  read(bytes: Uint8Array, at: number, limit: number): Run;
  /**
   * Forwards or answers the non-empty run that read() just found. Returns false if it must wait.
   */
  pass(bytes: Uint8Array, run: Run): boolean;
  /**
   * Handles the special request or invalid input that ended a run. Returns false if it must wait.
   */
  perform(bytes: Uint8Array, run: Run): boolean;
  /** Forwards a complete long request. Returns false if it must wait. */
  passLong(held: HeldRequests, end: number): boolean;
  /** Continues parsing a long request (see RespRelay.rest()). */
  rest(bytes: Uint8Array, left: number): CommandRest;
  /** Returns HeldRequests.continues for an incomplete request whose length is unknown. */
  continuationOf?(bytes: Uint8Array): HeldRequests["continues"];
  /** Rejects a long request with a malformed end. Returns false if reading stops or must wait. */
  refuseLong(): boolean;
  /** The reply to a request that exceeds the size limit. */
  readonly tooLong: string;
  /** Releases the client's resources after it has disconnected. */
  drop(): void;
}

/**
 * Returned instead of a connection if none is available and the requests were answered with errors.
 */
export const FAILED = "failed";

/**
 * Returns the connection if it can accept requests. Otherwise suspends the client and returns
 * undefined.
 */
export function ifWritable(
  connection: BackendConnection,
  client: RequestClient,
): BackendConnection | undefined {
  if (!connection.isFull) return connection;
  connection.whenRoom(() => client.goOn("room"));
  return client.waitFor("room");
}
