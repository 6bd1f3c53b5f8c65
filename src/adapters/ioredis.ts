/** Connects ioredis to a node through its `Connector` option, instead of over TCP. */
import { IoredisSocket } from "./ioredis-socket.ts";
import type { AdapterOptions, AdapterTarget } from "./options.ts";
import { type LoadWebSocket, type Route, readTarget } from "./target.ts";

// biome-ignore lint/suspicious/noExplicitAny: ioredis asks for a class with private members.
type AnyConnector = any;

/** Options for ioredis 5 or 6. Spread them into an object to add other options of ioredis. */
export type IoredisOptions = {
  Connector: new (options: unknown) => AnyConnector;
  password?: string;
  maxRetriesPerRequest?: null;
  retryStrategy?: (attempts: number) => number | null;
};

/** The delay before reconnecting to an embedded node grows by this step, up to the limit, in ms. */
const RETRY_STEP_MS = 50;
const MAX_RETRY_MS = 2000;
/** The message by which ioredis and BullMQ recognize a connection that was closed on purpose. */
const CONNECTION_CLOSED = "Connection is closed.";

/**
 * Returns options that connect ioredis to `target`: in memory to an embedded node, or over a
 * WebSocket to a remote node or a Durable Object. BullMQ takes them as its `connection`.
 *
 * Throws RingletError BAD_SETTING for an invalid target or option, or BAD_URL.
 *
 * @example
 * const node = await createNode({ listen: false });
 * const redis = new Redis(ioredisOptions(node));
 */
export function ioredisOptions(target: AdapterTarget, options?: AdapterOptions): IoredisOptions {
  return ioredisOptionsWith(undefined, target, options);
}

/** Like ioredisOptions(), with a loader for the default WebSocket class. */
export function ioredisOptionsWith(
  loadWebSocket: LoadWebSocket | undefined,
  target: AdapterTarget,
  options?: AdapterOptions,
): IoredisOptions {
  const { password, isEmbedded, route } = readTarget(target, options, loadWebSocket);
  let lastRoute: Route | undefined;
  const findRoute = async () => {
    lastRoute = await route();
    return lastRoute;
  };
  return {
    Connector: class extends Connector {
      constructor(ioredis: unknown) {
        super(findRoute, (ioredis as { disconnectTimeout: number }).disconnectTimeout);
      }
    },
    ...(password !== undefined && { password }),
    ...(isEmbedded && {
      // A node that has closed never comes back, so the client ends and lets the process exit.
      retryStrategy: (attempts) =>
        lastRoute?.embedded?.isDraining ? null : Math.min(attempts * RETRY_STEP_MS, MAX_RETRY_MS),
      // BullMQ's workers require this of a client.
      maxRetriesPerRequest: null,
    }),
  };
}

/** Implements ioredis's AbstractConnector. Each client has one, and uses it for every reconnect. */
class Connector {
  readonly #findRoute: () => Promise<Route>;
  readonly #disconnectTimeoutMs: number;
  #socket: IoredisSocket | undefined;
  #isWanted = false;

  constructor(findRoute: () => Promise<Route>, disconnectTimeoutMs: number) {
    this.#findRoute = findRoute;
    this.#disconnectTimeoutMs = disconnectTimeoutMs;
  }

  /** ioredis reports this error if the socket has already failed when ioredis receives it. */
  get firstError(): unknown {
    return this.#socket?.error;
  }

  /** Accepts any server. Only the connector for Sentinel checks the server's role. */
  check(): boolean {
    return true;
  }

  /** If this rejects, the client ends. If the socket fails instead, the client reconnects. */
  async connect(): Promise<IoredisSocket> {
    this.#isWanted = true;
    const route = await this.#findRoute();
    if (!this.#isWanted) throw new Error(CONNECTION_CLOSED);
    this.#socket = new IoredisSocket(route.open());
    return this.#socket;
  }

  disconnect(): void {
    this.#isWanted = false;
    const socket = this.#socket;
    if (socket === undefined || socket.destroyed) return;
    const timer = setTimeout(() => socket.destroy(), this.#disconnectTimeoutMs);
    socket.once("close", () => clearTimeout(timer));
    socket.end();
  }
}
