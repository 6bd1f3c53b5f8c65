/**
 * Manages the connections of an edge node. All of them go to the same member while it is reachable,
 * and they are health-checked together.
 */

import { realNowOf } from "../base/application-time.ts";
import type { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { FreshConnection, NodeConnection } from "../client/pipelined-client.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { ByteStream } from "../transport/stream.ts";
import { ResumedConnection } from "./resumed-connection.ts";

export interface EdgeConnectionsParts {
  readonly runtime: Pick<
    Runtime,
    "now" | "monotonic" | "randomBytes" | "after" | "every" | "application"
  >;
  readonly codec: ClientCodec;
  /** The addresses of members. There is at least one. */
  readonly addresses: readonly string[];
  readonly dial: (address: string) => Promise<ByteStream>;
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

/** The interval between checks for a suspended application, in ms. */
export const LOOK_MS = 2000;
/** If a check is late by more than this many ms, the application was probably suspended. */
const LATE_MS = 2000;
/** The interval between pings, in ms. Proxies close connections that are idle for a minute. */
const PING_MS = 25_000;

export class EdgeConnections {
  readonly #parts: EdgeConnectionsParts;
  #handler: MainConnectionHandler | undefined;
  readonly #open = new Set<ResumedConnection>();
  readonly #timer: Timer;
  readonly #endWaking: () => void;
  #main: ResumedConnection | undefined;
  /** The index of the address to connect to. It advances only when a connection attempt fails. */
  #next = 0;
  #lookedAt: number;
  #pingedAt: number;

  constructor(parts: EdgeConnectionsParts) {
    this.#parts = parts;
    this.#lookedAt = realNowOf(parts.runtime);
    this.#pingedAt = this.#lookedAt;
    this.#timer = parts.runtime.every(LOOK_MS, () => this.#look());
    this.#endWaking = parts.onWake(() => this.#probe());
  }

  onMain(handler: MainConnectionHandler): void {
    this.#handler = handler;
  }

  /** The address of the current member. */
  get address(): string {
    return this.#parts.addresses[this.#next]!;
  }

  open(introduce: (opened: FreshConnection) => void, isMain: boolean): NodeConnection {
    const { runtime, codec } = this.#parts;
    const connection: ResumedConnection = new ResumedConnection({
      runtime,
      codec,
      introduce,
      dial: () => this.#dial(),
      changed: (reason) => this.#changed(connection, reason),
      timedOut: () => {
        if (connection === this.#main) this.#dropBlocked();
      },
    });
    for (const other of this.#open) if (other.isClosed) this.#open.delete(other);
    this.#open.add(connection);
    if (isMain) this.#main = connection;
    return connection;
  }

  close(): void {
    this.#timer.cancel();
    this.#endWaking();
  }

  /** Connects to the current member. On failure, all connections move on to the next address. */
  async #dial(): Promise<ByteStream> {
    const { addresses, dial } = this.#parts;
    const { address } = this;
    try {
      return await dial(address);
    } catch (error) {
      if (address === this.address) this.#next = (this.#next + 1) % addresses.length;
      throw error;
    }
  }

  #changed(connection: ResumedConnection, reason: RingletError | undefined): void {
    if (connection !== this.#main) return;
    if (reason?.code.startsWith("DIAL_")) this.#dropBlocked();
    if (reason === undefined) this.#handler?.online(connection);
    else this.#handler?.offline(reason);
  }

  /** Drops the blocked connections, which rely on the main connection to detect a lost member. */
  #dropBlocked(): void {
    for (const connection of this.#open) connection.dropIfBlocked();
  }

  #look(): void {
    const now = realNowOf(this.#parts.runtime);
    const hasSlept = now - this.#lookedAt > LOOK_MS + LATE_MS;
    this.#lookedAt = now;
    if (hasSlept || now - this.#pingedAt >= PING_MS) this.#probe();
  }

  #probe(): void {
    this.#pingedAt = realNowOf(this.#parts.runtime);
    for (const connection of this.#open) connection.probe();
  }
}
