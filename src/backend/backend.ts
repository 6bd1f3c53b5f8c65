// Manages the connections to a node's backend (a Redis, Valkey or memcached server): a few
// connections that all clients share, dedicated connections for individual clients, and
// reconnecting after failures.

import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { MemcachedFace } from "../codec/memcached.ts";
import type { MemcachedRelayFace } from "../codec/memcached-relay.ts";
import type { RespRelayFace } from "../codec/resp-relay.ts";
import { Backoff } from "../link/backoff.ts";
import type { ByteStream } from "../transport/stream.ts";
import { BackendConnection } from "./connection.ts";
import { BackendCounters } from "./counters.ts";
import { asBackendError, BackendError } from "./failure.ts";
import { BACKEND_LIMITS, type BackendLimits } from "./limits.ts";
import { prepare as prepareMemcached } from "./memcached-opening.ts";
import type { BackendOptions } from "./options.ts";
import { type OpeningCodec, prepare as prepareRedis } from "./redis-opening.ts";

/** Opens a stream to the backend. Rejects with a RingletError, like Transport.dial(). */
export type DialBackend = (
  address: BackendOptions["address"],
  timeoutMs: number,
) => Promise<ByteStream>;

export interface BackendParts {
  readonly options: BackendOptions;
  readonly dial: DialBackend;
  readonly runtime: Runtime;
  readonly log: Logger;
  /** A codec used only for the backend. Its scratch memory grows to the largest chunk received. */
  readonly codec: OpeningCodec &
    RespRelayFace &
    MemcachedRelayFace &
    Pick<MemcachedFace, "writeMemcachedRequest" | "parseMemcachedReplies">;
  /** Returns the reply timeout in ms. Called on every use, so the timeout can change. */
  readonly timeoutMs: () => number;
  readonly limits?: Partial<BackendLimits>;
  /**
   * Runs on each new connection before clients can use it. `isOwn` is true for a dedicated
   * connection. Rejecting with BackendError refuses the backend: the connection is closed and, if
   * it is a shared connection, opened again later.
   */
  readonly greet?: ((connection: BackendConnection, isOwn: boolean) => Promise<void>) | undefined;
  /** Called when the backend becomes reachable, at startup or after an outage. */
  readonly onReached?: () => void;
  /** See ConnectionParts.onErrorReply. It is not called while a connection is being set up. */
  readonly onErrorReply?: (connection: BackendConnection, replies: Uint8Array) => void;
}

/** A connection that is dedicated to one client. */
export interface OwnConnection {
  readonly connection: BackendConnection;
  readonly protocol: 2 | 3;
  /** The database that was selected when the connection was opened. */
  readonly database: number;
}

/** Holds one shared connection and its reconnection state. */
class Slot {
  connection: BackendConnection | undefined;
  /** Time at which the connection was opened, in ms on the monotonic clock. */
  openedAt = 0;
  readonly backoff: Backoff;
  timer: Timer | undefined;

  constructor(limits: ConstructorParameters<typeof Backoff>[0]) {
    this.backoff = new Backoff(limits);
  }
}

export class Backend {
  readonly options: BackendOptions;
  readonly counters = new BackendCounters();
  readonly codec: BackendParts["codec"];
  readonly limits: BackendLimits;
  /** The error with which a backend that holds all the data is known to refuse commands. */
  refusal: string | undefined;
  readonly #parts: BackendParts;
  readonly #slots: Slot[];
  readonly #own = new Set<BackendConnection>();
  /** The dedicated connections that are of no use while the shared ones are down. */
  readonly #dependent = new WeakSet<BackendConnection>();
  #opening = 0;
  /** Unused dedicated connections in their initial state, with the longest idle first. */
  readonly #idle: { readonly own: OwnConnection; readonly since: number }[] = [];
  #nextSlot = 0;
  /** Number of consecutive failed connection attempts. */
  #failures = 0;
  #error: BackendError = new BackendError(
    "BACKEND_UNREACHABLE",
    "not connected yet: nothing was sent",
  );
  #said = "";
  #hasStarted = false;
  #closed = false;
  #keepsOrder = false;
  /** True if the backend claimed to be memcached but returned keys out of order. */
  #isDisordered = false;

  constructor(parts: BackendParts) {
    this.#parts = parts;
    this.options = parts.options;
    this.codec = parts.codec;
    this.limits = { ...BACKEND_LIMITS, ...parts.limits };
    const waits = {
      reconnectMinMs: Math.min(this.limits.reconnectMinMs, parts.options.retryTimeoutMs),
      reconnectMaxMs: parts.options.retryTimeoutMs,
    };
    this.#slots = Array.from({ length: parts.options.connections }, () => new Slot(waits));
  }

  /** Connects to the backend. Resolves when each shared connection has opened or failed once. */
  async start(): Promise<void> {
    await Promise.all(this.#slots.map((slot) => this.#connect(slot)));
    this.#hasStarted = true;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const error = new BackendError("BACKEND_LOST", "the node is closing");
    this.#error = error;
    for (const { timer, connection } of this.#slots) {
      timer?.cancel();
      connection?.close(error);
    }
    for (const connection of [...this.#own]) connection.close(error);
  }

  /** True if at least one shared connection is open. */
  get isUp(): boolean {
    return this.#slots.some(({ connection }) => connection !== undefined);
  }

  /**
   * "up" while connected. Otherwise "connecting", or "down" after `failureLimit` failures in a row.
   */
  get state(): "up" | "connecting" | "down" {
    if (this.isUp) return "up";
    return this.#failures >= this.options.failureLimit ? "down" : "connecting";
  }

  /**
   * True if several gets can be merged into one multi-key get, which requires a backend that
   * returns keys in request order.
   */
  get joinsGets(): boolean {
    return this.#keepsOrder && !this.#isDisordered;
  }

  /** The reason why the backend is unavailable. Meaningful only while it is not up. */
  get error(): BackendError {
    return this.#error;
  }

  /** The reason why the backend is unreachable. Undefined if it is up, or has not been tried yet. */
  get outage(): string | undefined {
    return this.#hasStarted && !this.isUp ? this.#error.message : undefined;
  }

  get address(): string {
    const { address } = this.options;
    return "path" in address ? address.path : `${address.host}:${address.port}`;
  }

  /** Numbers of open connections. The count of dedicated connections (`own`) includes `idle`. */
  get connectionCount(): { readonly shared: number; readonly own: number; readonly idle: number } {
    return { shared: this.shared.length, own: this.#own.size, idle: this.#idle.length };
  }

  /** The request bytes that the backend has not yet read, and the requests that await a reply. */
  get queues(): { readonly inBytes: number; readonly out: number } {
    let inBytes = 0;
    let out = 0;
    for (const connection of this.#all()) {
      inBytes += connection.queuedBytes;
      out += connection.outstanding;
    }
    return { inBytes, out };
  }

  /** Returns an open shared connection, chosen round-robin, or undefined if none is open. */
  share(): BackendConnection | undefined {
    const slots = this.#slots;
    for (let i = 0; i < slots.length; i++) {
      const slot = slots[this.#nextSlot++ % slots.length]!;
      if (slot.connection !== undefined) return slot.connection;
    }
    return undefined;
  }

  /** The open shared connections. */
  get shared(): readonly BackendConnection[] {
    return this.#slots.flatMap(({ connection }) => connection ?? []);
  }

  /** Like share(), but returns the same connection for the same number while it stays open. */
  shareFor(number: number): BackendConnection | undefined {
    this.#nextSlot = number;
    return this.share();
  }

  /** Returns an idle dedicated connection, or undefined if the caller must use open() instead. */
  takeIdle(protocol: 2 | 3, database: number): OwnConnection | undefined {
    if (protocol === 3 || database !== 0) return undefined;
    return this.#idle.pop()?.own;
  }

  /**
   * Opens a dedicated connection. Rejects with BackendError: BACKEND_BUSY if the connection limit
   * has been reached, or otherwise the reason why the backend is unreachable.
   */
  async open(protocol: 2 | 3, database: number): Promise<OwnConnection> {
    const { maxOwnConnections } = this.limits;
    if (this.#own.size + this.#opening >= maxOwnConnections) {
      const oldest = this.#idle.shift();
      if (oldest === undefined) {
        throw new BackendError(
          "BACKEND_BUSY",
          `${maxOwnConnections} clients already have their own connection to the server, which is the limit: nothing was sent`,
        );
      }
      this.#discard(oldest.own.connection);
    }
    if (!this.isUp) throw this.#error;
    return this.#openOwn(protocol, database);
  }

  /**
   * Runs `work` on a temporary connection that skips `greet` and is never given to a client. Use it
   * for a backend that may not be serving commands, for example while it runs a script, or that may
   * have been replaced by another server.
   */
  async aside<T>(work: (connection: BackendConnection) => Promise<T>): Promise<T> {
    const { connection } = await this.#openOwn(2, 0, false);
    return work(connection).finally(() => this.#discard(connection));
  }

  async #openOwn(protocol: 2 | 3, database: number, greets = true): Promise<OwnConnection> {
    this.#opening++;
    try {
      const onClosed = (closed: BackendConnection) => {
        this.#own.delete(closed);
        const at = this.#idle.findIndex(({ own }) => own.connection === closed);
        if (at !== -1) this.#idle.splice(at, 1);
      };
      const greet = greets ? this.#greetOwn : undefined;
      const connection = await this.#dial(protocol, database, onClosed, greet);
      if (connection.isOpen) this.#own.add(connection);
      return { connection, protocol, database };
    } finally {
      this.#opening--;
    }
  }

  /**
   * Returns a dedicated connection to the idle pool. The connection must be in its initial state
   * and have no pending requests.
   */
  giveBack(own: OwnConnection): void {
    if (
      own.protocol === 3 ||
      own.database !== 0 ||
      this.#idle.length >= this.limits.maxIdleConnections
    ) {
      this.#discard(own.connection);
      return;
    }
    this.#idle.push({ own, since: this.#parts.runtime.monotonic() });
  }

  /** Closes a dedicated connection as soon as the backend is found unreachable. */
  closeWhenDown(connection: BackendConnection): void {
    this.#dependent.add(connection);
  }

  /**
   * Closes all connections. Shared connections are reopened immediately, to whichever server is now
   * at the address.
   */
  reconnect(reason: string): void {
    const error = new BackendError("BACKEND_LOST", reason);
    for (const connection of this.#all()) connection.close(error);
  }

  /** Closes connections that have been idle for longer than `idleConnectionMs`. */
  tick(): void {
    const since = this.#parts.runtime.monotonic() - this.limits.idleConnectionMs;
    while (this.#idle[0] !== undefined && this.#idle[0].since < since) {
      this.#discard(this.#idle.shift()!.own.connection);
    }
  }

  #all(): readonly BackendConnection[] {
    return [...this.shared, ...this.#own];
  }

  #discard(connection: BackendConnection): void {
    connection.close(new BackendError("BACKEND_LOST", "the connection was not needed any more"));
  }

  readonly #greetOwn = async (connection: BackendConnection) =>
    this.#parts.greet?.(connection, true);

  async #connect(slot: Slot): Promise<void> {
    try {
      const connection = await this.#dial(
        2,
        0,
        (_, error) => {
          slot.connection = undefined;
          this.#lost(slot, error);
        },
        async (connection) => this.#parts.greet?.(connection, false),
      );
      // The connection may already have closed, in which case a reconnect has been scheduled.
      if (!connection.isOpen) return;
      slot.connection = connection;
      slot.openedAt = this.#parts.runtime.monotonic();
      slot.backoff.reset();
      this.#reached();
    } catch (error) {
      this.#failures++;
      if (this.#failures === this.options.failureLimit) this.counters.ejects++;
      this.#failed(slot, asBackendError(error));
      if (this.isUp) return;
      for (const own of [...this.#own]) if (this.#dependent.has(own)) own.close(this.#error);
    }
  }

  /**
   * Opens and prepares a connection. `onClosed` is called only if it closes after that succeeded.
   */
  async #dial(
    protocol: 2 | 3,
    database: number,
    onClosed: (connection: BackendConnection, error: BackendError) => void,
    greet?: (connection: BackendConnection) => Promise<void>,
  ): Promise<BackendConnection> {
    const { options, dial, runtime, codec, timeoutMs } = this.#parts;
    const isRedis = options.kind === "redis";
    const { counters, limits } = this;
    let isOpen = false;
    let stream: ByteStream;
    try {
      stream = await dial(options.address, limits.dialTimeoutMs);
    } catch (error) {
      counters.err++;
      throw error;
    }
    const connection = new BackendConnection({
      runtime,
      stream,
      limits,
      counters,
      cutter: (isRedis ? codec.relay : codec.memcachedRelay).replyCutter(),
      timeoutMs: () => (isOpen ? timeoutMs() : limits.dialTimeoutMs),
      onClosed: (closed, error) => {
        if (isOpen) onClosed(closed, error);
      },
      onErrorReply: (from, replies) => {
        if (isOpen) this.#parts.onErrorReply?.(from, replies);
      },
      onDisorder: () => {
        this.#isDisordered = true;
      },
    });
    try {
      if (isRedis) {
        await prepareRedis(
          connection,
          { protocol, database, password: options.requirepass },
          codec,
        );
      } else this.#keepsOrder = await prepareMemcached(connection);
      await greet?.(connection);
    } catch (error) {
      connection.close(asBackendError(error));
      if (error instanceof BackendError && error.code === "BACKEND_REFUSED") counters.err++;
      throw error;
    }
    if (this.#closed) {
      this.#discard(connection);
      throw this.#error;
    }
    if (!connection.isOpen) {
      throw new BackendError(
        "BACKEND_UNREACHABLE",
        "the server closed the connection: nothing was sent",
      );
    }
    isOpen = true;
    counters.connects++;
    return connection;
  }

  #reached(): void {
    this.#failures = 0;
    if (this.#said === "up") return;
    this.#parts.log.info("The backend is responding.", { server: this.address });
    this.#said = "up";
    this.#parts.onReached?.();
  }

  #lost(slot: Slot, error: BackendError): void {
    if (this.#closed) return;
    this.#parts.log.warn("A connection to the backend was lost.", {
      server: this.address,
      reason: error.message,
    });
    this.#said = "";
    const unreachable = new BackendError(
      "BACKEND_UNREACHABLE",
      "the connection was lost and is being opened again: nothing was sent",
    );
    const livedMs = this.#parts.runtime.monotonic() - slot.openedAt;
    this.#failed(slot, unreachable, livedMs >= LIVED_MS);
  }

  /**
   * Records a failure and schedules a reconnect. If `hasLived` is true, the connection had been
   * open for a while, so the reconnect is immediate.
   */
  #failed(slot: Slot, error: BackendError, hasLived = false): void {
    if (this.#closed) return;
    this.#error = error;
    if (!this.isUp && this.#said !== error.message) {
      this.#said = error.message;
      this.#parts.log.warn(
        "The backend is not responding. Clients get an error until it responds again.",
        {
          server: this.address,
          reason: error.message,
        },
      );
    }
    const { runtime } = this.#parts;
    const waitMs = hasLived ? 0 : slot.backoff.next(runtime);
    slot.timer = runtime.after(waitMs, () => void this.#connect(slot));
  }
}

/** A connection that stayed open for this many ms does not count as a failed attempt. */
const LIVED_MS = 1000;
