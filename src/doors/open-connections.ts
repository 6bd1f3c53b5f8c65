// Tracks the open connections of a door, and closes them when they are idle or the node stops.

import type { OwnRole } from "../server/own-connections.ts";
import type { ClosingReason } from "../transport/closing.ts";
import type { ByteStream } from "../transport/stream.ts";

/** The interface that a door needs from each connection. */
export interface OpenConnection {
  /** Set if the node has opened the connection itself. */
  readonly role?: OwnRole | undefined;
  readonly lastInputAt: number;
  kill(afterReplies: boolean): void;
  /** Records why the connection is about to be closed. */
  explain(why: ClosingReason): void;
  /** Discards all further input, answers the received commands, then closes the connection. */
  stop(): void;
  /** After stop(), answers only the commands that have started. The others are not run. */
  halt(): void;
}

export interface ConnectionLimits {
  /** A client that sends nothing for this many ms is disconnected. 0 disables the timeout. */
  readonly idleTimeoutMs: number;
}

export class OpenConnections<Connection extends OpenConnection> {
  readonly #limits: ConnectionLimits;
  readonly #all = new Set<Connection>();
  #draining = false;
  #whenEmpty: (() => void) | undefined;

  constructor(limits: ConnectionLimits) {
    this.#limits = limits;
  }

  get all(): ReadonlySet<Connection> {
    return this.#all;
  }

  /** True if new clients are no longer accepted. */
  get isDraining(): boolean {
    return this.#draining;
  }

  add(connection: Connection): void {
    this.#all.add(connection);
  }

  remove(connection: Connection): void {
    this.#all.delete(connection);
    if (this.#all.size === 0) this.#whenEmpty?.();
  }

  /** Closes each connection once its commands are answered. Resolves when all are closed. */
  drain(): Promise<void> {
    this.#draining = true;
    for (const connection of [...this.#all]) connection.stop();
    if (this.#all.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#whenEmpty = resolve;
    });
  }

  /** Starts no more of the commands that the draining connections have buffered. */
  halt(): void {
    for (const connection of [...this.#all]) connection.halt();
  }

  /** Closes every connection immediately. */
  close(): void {
    this.#draining = true;
    for (const connection of [...this.#all]) {
      connection.explain("stopping");
      connection.kill(false);
    }
  }

  /** Closes idle connections, except those for which `mayIdle` returns true. Call it periodically. */
  tick(now: number, mayIdle: (connection: Connection) => boolean): void {
    const idle = this.#limits.idleTimeoutMs;
    if (idle === 0) return;
    for (const connection of this.#all) {
      if (connection.role !== undefined) continue;
      if (now - connection.lastInputAt < idle || mayIdle(connection)) continue;
      connection.explain("idle");
      connection.kill(true);
    }
  }

  /** Returns how many ms may pass until the next tick(), unless a client sends or is sent data. */
  idleMs(now: number, mayIdle: (connection: Connection) => boolean): number {
    const idle = this.#limits.idleTimeoutMs;
    let ms = Number.POSITIVE_INFINITY;
    if (idle === 0) return ms;
    for (const connection of this.#all) {
      if (connection.role !== undefined) continue;
      // An exemption can end without input from the client.
      ms = Math.min(ms, mayIdle(connection) ? idle : connection.lastInputAt + idle - now);
    }
    return ms;
  }
}

/** The reason for refusing a client, as an error text and as a WebSocket close reason. */
export interface Refusal {
  readonly text: string;
  readonly why: ClosingReason;
}

/** Sends `text` to a refused client and closes the connection. */
export function refuseClient(stream: ByteStream, { text, why }: Refusal): void {
  stream.start(IGNORE_EVENTS);
  stream.write(TEXT.encode(text));
  stream.explain?.(why);
  stream.end(REFUSED_GRACE_MS);
}

/** How long a refused client has to read the error, even if it continues to send. */
const REFUSED_GRACE_MS = 2000;

/** Returns true if a stream's remote address is on this machine. */
export function isLoopback(address: string): boolean {
  return (
    address.startsWith("127.") ||
    address.startsWith("[::1]") ||
    address.startsWith("[::ffff:127.") ||
    address.startsWith("unix:") ||
    address.startsWith("sim:")
  );
}

/** A handler that ignores all events, for refused streams. */
const IGNORE_EVENTS = { received() {}, ended() {}, drained() {}, closed() {} };

const TEXT = new TextEncoder();
