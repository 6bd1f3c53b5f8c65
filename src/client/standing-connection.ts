/**
 * A long-lived connection that receives pushes from a node. It reconnects with exponential backoff,
 * and sends periodic pings to detect a dead peer.
 */
import type { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { RespValue } from "../codec/resp-value.ts";
import { Backoff } from "../link/backoff.ts";
import { isUnsendable } from "./not-sent.ts";
import type { CommandArgument, NodeConnection } from "./pipelined-client.ts";

export interface StandingParts {
  readonly runtime: Pick<Runtime, "after" | "randomBytes">;
  /** Opens a connection. Throws RingletError if no connection can be opened. */
  readonly connect: () => NodeConnection;
  /**
   * Sends the commands that request the pushes. Called for each new connection, and again after
   * each new ticket, which ends a change stream and may forbid a channel.
   */
  readonly begin: (opened: OpenedConnection) => void;
  /** Called when the connection is lost. Must call retry() to continue. */
  readonly lost: (error: RingletError) => void;
  /** Called on an error that reconnecting cannot fix. */
  readonly failed: (error: RingletError) => void;
}

/** One underlying connection. Its replies and pushes are ignored once it has been replaced. */
export interface OpenedConnection {
  listen(topic: string, pushed: (items: readonly RespValue[]) => void): void;
  send(command: readonly CommandArgument[], answered: (value: RespValue) => void): void;
}

/** Bounds of the reconnect backoff, in ms. */
const RETRY_MS = { reconnectMinMs: 100, reconnectMaxMs: 5000 } as const;
/** The interval between pings, and the timeout for each ping, in ms. */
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

  /** True if there is no connection and no reconnect is scheduled. */
  get isIdle(): boolean {
    return this.#connection === undefined && this.#timer === undefined;
  }

  /** True if the node has accepted the request on the current connection. */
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
    let firstTopic: string | undefined;
    const opened: OpenedConnection = {
      listen: (topic, pushed) => {
        firstTopic ??= topic;
        connection.listen(topic, {
          pushed: (items) => {
            if (isOurs()) pushed(items);
          },
          ended: (error) => {
            if (isOurs()) lost(error);
          },
          renewed: () => {
            if (isOurs() && topic === firstTopic) begin(opened);
          },
        });
      },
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
    };
    begin(opened);
    if (isOurs()) this.#ping(connection);
  }

  /** Marks the connection as established, and resets the backoff. */
  proven(): void {
    this.#isEstablished = true;
    this.#backoff.reset();
  }

  /** Schedules a reconnect. */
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
      if (connection.ping !== undefined) connection.ping(answered);
      else connection.send(["PING"], answered, () => {});
      this.#timer = runtime.after(PING_MS, () => {
        if (isThere) this.#ping(connection);
        else connection.hangUp();
      });
    });
  }
}
