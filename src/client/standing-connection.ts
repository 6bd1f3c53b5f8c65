/**
 * A connection for what the node tells by itself, over as many connections as it takes: after one was lost another is tried, with growing waits,
 * and each is asked now and then whether its other end is still there.
 */
import type { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { Backoff } from "../link/backoff.ts";
import { isUnsendable } from "./not-sent.ts";
import type { CommandArgument, NodeConnection } from "./pipelined-client.ts";

export interface StandingParts {
  readonly runtime: Pick<Runtime, "after" | "randomBytes">;
  /** Opens a connection. Throws RingletError where there can be none. */
  readonly connect: () => NodeConnection;
  /** A connection was opened: asks the node for what it is to tell. */
  readonly begin: (opened: OpenedConnection) => void;
  /** The connection has ended: calls retry(), or nothing more comes. */
  readonly lost: (error: RingletError) => void;
  /** No connection can bring it. */
  readonly failed: (error: RingletError) => void;
}

/** One of the connections. What comes over it when another one has taken its place is passed over. */
export interface OpenedConnection {
  listen(topic: string, pushed: (items: readonly RespValue[]) => void): void;
  send(command: readonly CommandArgument[], answered: (value: RespValue) => void): void;
}

/** Waits before another connection is tried, in ms. */
const RETRY_MS = { reconnectMinMs: 100, reconnectMaxMs: 5000 } as const;
/** How often it is asked whether the other end is still there, and how long an answer may take, in ms. */
const PING_MS = 10_000;

export class StandingConnection {
  readonly #parts: StandingParts;
  readonly #backoff = new Backoff(RETRY_MS);
  #connection: NodeConnection | undefined;
  #timer: Timer | undefined;
  #isEstablished = false;

  constructor(parts: StandingParts) {
    this.#parts = parts;
  }

  /** Whether there is no connection, and none will be tried. */
  get isIdle(): boolean {
    return this.#connection === undefined && this.#timer === undefined;
  }

  /** Whether the node has accepted the request on the current connection. */
  get isEstablished(): boolean {
    return this.#isEstablished;
  }

  open(): void {
    const { connect, begin, lost, failed } = this.#parts;
    let connection: NodeConnection;
    try {
      connection = connect();
    } catch (error) {
      failed(error as RingletError);
      return;
    }
    this.#connection = connection;
    const isOurs = () => this.#connection === connection;
    begin({
      listen: (topic, pushed) =>
        connection.listen(topic, {
          pushed: (items) => {
            if (isOurs()) pushed(items);
          },
          ended: (error) => {
            if (isOurs()) lost(error);
          },
        }),
      send: (command, answered) =>
        connection.send(
          command,
          (value) => {
            if (isOurs()) answered(value);
          },
          (error) => {
            // Any other error means that the connection was lost, which the listeners report.
            if (isOurs() && isUnsendable(error)) failed(error);
          },
        ),
    });
    if (isOurs()) this.#ping(connection);
  }

  /** The node has answered as it should: the waits begin anew. */
  proven(): void {
    this.#isEstablished = true;
    this.#backoff.reset();
  }

  /** Tries another connection after a while. */
  retry(): void {
    const { runtime } = this.#parts;
    this.#timer = runtime.after(this.#backoff.next(runtime), () => {
      this.#timer = undefined;
      this.open();
    });
  }

  hangUp(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#isEstablished = false;
    this.#timer?.cancel();
    this.#timer = undefined;
    connection?.hangUp();
  }

  #ping(connection: NodeConnection): void {
    const { runtime } = this.#parts;
    this.#timer = runtime.after(PING_MS, () => {
      let isThere = false;
      const answered = () => {
        isThere = true;
      };
      connection.send(["PING"], answered, () => {});
      this.#timer = runtime.after(PING_MS, () => {
        if (isThere) this.#ping(connection);
        else connection.hangUp();
      });
    });
  }
}
