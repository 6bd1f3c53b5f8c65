/** Manages the connections of a remote client. They share one dialer, and so one current member. */

import type { RingletError } from "../base/errors.ts";
import type { Introduce } from "../client/client-connections.ts";
import type { NodeConnection } from "../client/pipelined-client.ts";
import { Dialer, type DialerParts } from "./dialer.ts";
import { type ConnectionRules, ResumedConnection } from "./resumed-connection.ts";
import { type PasswordSource, Tickets } from "./tickets.ts";

export interface EdgeConnectionsParts
  extends Omit<DialerParts, "tickets" | "blocked">,
    ConnectionRules {
  readonly password: PasswordSource;
  /**
   * Calls `woken` when the application may have been suspended or the network may have returned.
   * Returns a function that removes the listener.
   */
  readonly onWake: (woken: () => void) => () => void;
}

/**
 * Receives state changes of the main connection, which commands without options share. The client
 * replaces this connection when WAIT takes it over, so the main connection is never blocked.
 */
export interface MainConnectionHandler {
  online(connection: NodeConnection): void;
  offline(reason: RingletError): void;
}

export class EdgeConnections {
  readonly #parts: EdgeConnectionsParts;
  readonly #dialer: Dialer;
  #handler: MainConnectionHandler | undefined;
  readonly #open = new Set<ResumedConnection>();
  #endWaking: (() => void) | undefined;
  #main: ResumedConnection | undefined;
  /** When a connection was last online, in ms of Runtime.monotonic(). */
  #onlineAt = Number.NEGATIVE_INFINITY;

  /** `openMain` makes the client open its main connection, if it has none. */
  constructor(parts: EdgeConnectionsParts, openMain: () => void) {
    this.#parts = parts;
    const blocked = () => {
      openMain();
      this.#main?.connect();
    };
    const tickets = new Tickets(parts.password, parts.runtime);
    this.#dialer = new Dialer({ ...parts, tickets, blocked });
  }

  onMain(handler: MainConnectionHandler): void {
    this.#handler = handler;
  }

  /** See Dialer.isSilent. */
  get isSilent(): boolean {
    return this.#dialer.isSilent;
  }

  open(introduce: Introduce, isMain: boolean): NodeConnection {
    const { runtime, onWake } = this.#parts;
    let wasOnline = false;
    const connection: ResumedConnection = new ResumedConnection({
      ...this.#parts,
      dialer: this.#dialer,
      introduce,
      outageMs: () => runtime.monotonic() - this.#onlineAt,
      changed: (reason) => {
        if (wasOnline || reason === undefined) this.#onlineAt = runtime.monotonic();
        wasOnline = reason === undefined;
        if (connection !== this.#main) return;
        if (reason === undefined) this.#handler?.online(connection);
        else this.#handler?.offline(reason);
      },
      ended: () => this.#open.delete(connection),
    });
    this.#endWaking ??= onWake(() => {
      for (const each of this.#open) each.probe();
    });
    this.#open.add(connection);
    if (isMain) this.#main = connection;
    return connection;
  }

  close(): void {
    this.#endWaking?.();
  }
}
