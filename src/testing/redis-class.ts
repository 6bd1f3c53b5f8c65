/** Derives the classes of `ringlet/testing` from those of the installed ioredis. */
import type {
  ClusterNode,
  ClusterOptions,
  NodeRole,
  Cluster as RealCluster,
  Redis,
  RedisOptions,
} from "ioredis";
import { RingletError } from "../base/errors.ts";
import { commandsFor } from "./initial-data.ts";
import type { TestNode } from "./test-node.ts";
import type { TestNodes } from "./test-nodes.ts";
import type { TestSocket } from "./test-socket.ts";

type Options = RedisOptions & { data?: unknown; notifyKeyspaceEvents?: string };

/** The members of ioredis 4, 5 and 6 that the subclass uses. Some of them are private. */
interface Client extends Pick<Redis, "emit"> {
  options: Options;
  status: string;
  connector: TestConnector;
  /** The timer with which ioredis 4 empties its list of loaded scripts. */
  _addedScriptHashesCleanInterval?: ReturnType<typeof setInterval>;
  connect(...args: unknown[]): unknown;
  sendCommand(...args: unknown[]): unknown;
  pipeline(...args: unknown[]): object;
  multi(...args: unknown[]): object;
  disconnect(reconnect?: boolean): void;
}

export type ClientClass = new (...args: unknown[]) => Client;

const HASH_SLOTS = 16_384;

const SETTLED = Promise.resolve();

/** The message by which ioredis and BullMQ recognize a connection that was closed on purpose. */
const CONNECTION_CLOSED = "Connection is closed.";

/** Returns a subclass of ioredis's Redis whose clients connect to `nodes`. */
export function redisClass(Base: ClientClass, nodes: TestNodes): ClientClass {
  const nodeOf = ({ sentinels, name, ...address }: Options) =>
    sentinels ? nodes.ofSentinel(name) : nodes.at(address);
  const forced = {
    Connector: class extends TestConnector {
      constructor(options: Options) {
        super(() => nodeOf(options));
      }
    },
    // Automatic pipelines only save round trips, and need a real setImmediate().
    enableAutoPipelining: false,
  };
  return class Redis extends Base {
    static createClient(...args: unknown[]): Client {
      return new Redis(...args);
    }

    constructor(...args: unknown[]) {
      super(...withOptions(args, forced));
      try {
        prepare(nodeOf(this.options), this.options);
      } catch (error) {
        this.disconnect();
        throw error;
      }
    }

    duplicate(override?: Options): Client {
      const { data: _data, notifyKeyspaceEvents: _events, ...options } = this.options;
      return new Redis({ ...options, ...override });
    }

    override connect(...args: unknown[]): unknown {
      const connected = super.connect(...args);
      // The timer would keep the runner alive, and make jest.runAllTimers() loop forever.
      if (this._addedScriptHashesCleanInterval) clearInterval(this._addedScriptHashesCleanInterval);
      return connected;
    }

    override sendCommand(...args: unknown[]): unknown {
      const reply = super.sendCommand(...args);
      this.connector.hurry();
      return reply;
    }

    /** ioredis emits the event with process.nextTick(), which Jest's fake timers stop. */
    setStatus(status: string, value?: unknown): void {
      this.status = status;
      void SETTLED.then(() => this.emit(status, value));
    }
  };
}

/**
 * Returns a replacement for ioredis's Cluster, with one node that has all keys. The real class would
 * resolve host names, and ignores the option `Connector` for its subscriptions.
 */
export function clusterClass(Redis: ClientClass, Real: typeof RealCluster): ClientClass {
  const lazy = (options: object) => ({ ...options, lazyConnect: true });
  return class Cluster extends Redis {
    readonly isCluster = true;
    /** The addresses that serve each hash slot. */
    readonly slots: string[][];
    readonly startupNodes: readonly ClusterNode[];
    readonly #options: ClusterOptions;
    /** A real Cluster that never connects. It checks, completes and merges the options. */
    readonly #model: RealCluster;
    #members: Client[] | undefined;

    constructor(...args: unknown[]) {
      const [startupNodes, options = {}] = args as [ClusterNode[], ClusterOptions?];
      if (!Array.isArray(startupNodes) || startupNodes.length === 0) {
        throw new RingletError("BAD_ARGUMENT", "`startupNodes` should contain at least one node.");
      }
      const { redisOptions, ...own } = options;
      const [first] = startupNodes;
      const model = new Real(startupNodes, lazy(options));
      // In `redisOptions`, these two options do not apply to the Cluster itself.
      const given = { ...redisOptions, lazyConnect: false, enableOfflineQueue: true, ...own };
      super(...(typeof first === "object" ? [{ ...given, ...first }] : [first, given]));
      this.startupNodes = startupNodes;
      this.#options = options;
      this.#model = model;
      this.slots = new Array(HASH_SLOTS).fill([`${this.options.host}:${this.options.port}`]);
      // Libraries such as BullMQ check the options, and expect those of a Cluster.
      Object.assign(this.options, { ...model.options, ...this.options });
      if (!("maxRetriesPerRequest" in own)) delete this.options.maxRetriesPerRequest;
    }

    override pipeline(...args: unknown[]): object {
      return withoutRouting(super.pipeline(...args));
    }

    override multi(...args: unknown[]): object {
      return withoutRouting(super.multi(...args));
    }

    /** The first startup node is the master, and the others are its replicas. */
    nodes(role: NodeRole = "all"): Client[] {
      const { host, port, username, password } = this.options;
      const options = { host, port, username, password, lazyConnect: true };
      this.#members ??= this.startupNodes.map(() => new Redis(options));
      if (role === "all") return [...this.#members];
      if (role === "master") return this.#members.slice(0, 1);
      if (role === "slave") return this.#members.slice(1);
      const message = `Invalid role "${role}". Expected "all", "master" or "slave"`;
      throw new RingletError("BAD_ARGUMENT", message);
    }

    duplicate(startupNodes: ClusterNode[] = [], override: ClusterOptions = {}): Client {
      const merged = this.#model.duplicate([], lazy(override)).options;
      const { data: _data, ...inherited } = (merged.redisOptions ?? {}) as Options;
      const redisOptions = { ...inherited, ...override.redisOptions };
      const options = { ...this.#options, ...override, redisOptions };
      return new Cluster(startupNodes.length > 0 ? startupNodes : this.startupNodes, options);
    }

    /** There is only one master, so its slots never change. */
    refreshSlotsCache(callback?: (error: null) => void): void {
      void SETTLED.then(() => callback?.(null));
    }
  };
}

/** Makes a pipeline of a Cluster use the one connection, instead of choosing one by hash slot. */
function withoutRouting(pipeline: object): object {
  return Object.assign(pipeline, { isCluster: false });
}

/** Adds options to the arguments of ioredis's constructor, which takes three in any order. */
function withOptions(args: readonly unknown[], forced: object): unknown[] {
  const given = args.filter((each) => each !== undefined && each !== null);
  const at = given.findIndex((each) => typeof each === "object");
  if (at === -1) return [...given.slice(0, 2), forced];
  return given.with(at, { ...(given[at] as object), ...forced });
}

/** Applies the two options that only ioredis-mock has. */
function prepare(node: TestNode, { data, notifyKeyspaceEvents, db, keyPrefix }: Options): void {
  if (data !== undefined) {
    node.run("the option data", [["SELECT", `${db ?? 0}`], ...commandsFor(data, keyPrefix ?? "")]);
  }
  if (notifyKeyspaceEvents) {
    const command = ["CONFIG", "SET", "notify-keyspace-events", notifyKeyspaceEvents];
    node.run("the option notifyKeyspaceEvents", [command]);
  }
}

/** Implements ioredis's AbstractConnector, without any timer. */
class TestConnector {
  readonly #node: () => TestNode;
  #socket: TestSocket | undefined;
  #proceed: (() => void) | undefined;
  #isWanted = false;

  constructor(node: () => TestNode) {
    this.#node = node;
  }

  check(): boolean {
    return true;
  }

  async connect(): Promise<TestSocket> {
    this.#isWanted = true;
    await new Promise<void>((resolve) => {
      this.#proceed = resolve;
      void SETTLED.then(resolve);
    });
    if (!this.#isWanted) throw new Error(CONNECTION_CLOSED);
    this.#socket = this.#node().socket();
    return this.#socket;
  }

  /**
   * New clients connect in the order of their first commands. Tests that were written for
   * ioredis-mock subscribe on one client and publish on another without waiting in between.
   */
  hurry(): void {
    this.#proceed?.();
  }

  disconnect(): void {
    this.#isWanted = false;
    this.#socket?.end();
  }
}
