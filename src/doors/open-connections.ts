// Tracks the open connections of a door: which clients are waiting for output to drain, how much
// memory they use in total, and which must be disconnected.

import type { BufferPool } from "../base/buffer-pool.ts";
import type { Logger } from "../base/logger.ts";
import type { PauseDetector } from "../base/pause-detector.ts";
import type { OwnRole } from "../server/own-connections.ts";
import type { ClosingReason } from "../transport/closing.ts";
import type { ByteStream } from "../transport/stream.ts";
import { type BudgetLimits, FlightBudget, type InFlight } from "./flight-budget.ts";
import { type Reader, UnreadOutput } from "./unread-output.ts";

/** The interface that a door needs from each connection. */
export interface OpenConnection extends InFlight, Reader {
  readonly session: InFlight["session"];
  /** Set if the node has opened the connection itself. */
  readonly role?: OwnRole | undefined;
  /** True if the client's output must drain before another command runs. */
  readonly mustWait: boolean;
  /** Resumes the commands that were waiting for output to drain. */
  goOn(): void;
  /** Discards all further input, answers the received commands, then closes the connection. */
  stop(): void;
  /** After stop(), answers only the commands that have started. The others are not run. */
  halt(): void;
}

/** Limits on each connection and on all connections together. They are read on every use. */
export interface ConnectionLimits extends BudgetLimits {
  /** Maximum bytes of unsent replies per client. */
  readonly outputLimitBytes: number;
  /** A client that sends nothing for this many ms is disconnected. 0 disables the timeout. */
  readonly idleTimeoutMs: number;
}

export class OpenConnections<Connection extends OpenConnection> {
  readonly #limits: ConnectionLimits;
  readonly #all = new Set<Connection>();
  readonly #budget: FlightBudget;
  /** The clients that are suspended until output drains. */
  readonly #held = new Set<Connection>();
  #draining = false;
  /** Total bytes of incomplete commands. */
  inputBytes = 0;
  readonly output: UnreadOutput<Connection>;
  #whenEmpty: (() => void) | undefined;

  constructor(limits: ConnectionLimits, log: Logger, pauses: PauseDetector, pool?: BufferPool) {
    this.#limits = limits;
    this.#budget = new FlightBudget(this.#all, limits, log);
    this.output = new UnreadOutput(limits, this, pauses, pool);
  }

  get all(): ReadonlySet<Connection> {
    return this.#all;
  }

  /** True if new clients are no longer accepted. */
  get isDraining(): boolean {
    return this.#draining;
  }

  /**
   * Total bytes of incomplete commands, plus the output of clients that have a large amount
   * pending.
   */
  get heldBytes(): number {
    return this.inputBytes + this.output.bytes;
  }

  add(connection: Connection): void {
    this.#all.add(connection);
  }

  remove(connection: Connection): void {
    this.#all.delete(connection);
    this.output.remove(connection);
    this.#held.delete(connection);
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

  /** Suspends a client until its output drains, and then calls its goOn(). */
  hold(connection: Connection): void {
    this.#held.add(connection);
  }

  /** Resumes the suspended clients that no longer have to wait. */
  resumeHeld(): void {
    if (this.#held.size === 0) return;
    for (const connection of [...this.#held]) {
      if (connection.mustWait) continue;
      this.#held.delete(connection);
      connection.goOn();
    }
  }

  /** Adjusts the total bytes of incomplete commands. `bytes` may be negative. */
  addPending(bytes: number, now: number): void {
    this.inputBytes += bytes;
    if (bytes > 0 && this.inputBytes > this.#limits.inFlightBudgetBytes) {
      this.#budget.enforce(now, this.output);
    }
  }

  /**
   * Enforces the limits. Call it periodically. `mayIdle` returns true for connections that are
   * exempt from the idle timeout.
   */
  tick(now: number, mayIdle: (connection: Connection) => boolean): void {
    this.output.tick(now);
    this.#budget.enforce(now, this.output);
    this.resumeHeld();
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
    if (!this.output.isEmpty || this.#held.size !== 0 || this.#budget.isExceeded) return 0;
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
