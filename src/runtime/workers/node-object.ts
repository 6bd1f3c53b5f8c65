/**
 * Runs a node in a Durable Object, and persists its data in the object's storage. nodeObject() and
 * memberObject() share this code.
 */

import { DurableObject } from "cloudflare:workers";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import { type MemoryShare, SharedMemory } from "../../base/shared-memory.ts";
import { RINGLET_VERSION } from "../../base/version.ts";
import { CommandClient, type CommandMethods } from "../../client/command-client.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import { instantiate } from "../../codec/instance.ts";
import { ServedNode, type ServedNodeParts } from "../../doors/served-node.ts";
import type { WebDoor } from "../../doors/web/door.ts";
import { listenWeb } from "../../doors/web/listen.ts";
import { type NodeParts, RingletNode } from "../../node/node.ts";
import { persistOn } from "../../node/open-disk-table.ts";
import { DEFAULT_CLUSTER_NAME } from "../../ring/placement/cluster-options.ts";
import { allCommands } from "../../server/all-commands.ts";
import { logSkippedKeys } from "../../server/tickets/keys.ts";
import { Tickets } from "../../server/tickets/tickets.ts";
import type { KernelExports } from "../../store/kernel/kernel.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { webRuntime } from "../web/web-runtime.ts";
import { loadClientCodec } from "./client-codec.ts";
import { CLIENT_PATH } from "./client-path.ts";
import { type NodeObjectOptions, readObjectOptions } from "./object-options.ts";
import type { ObjectState } from "./platform.ts";
import { opened } from "./socket.ts";
import { SqlDisk } from "./sql-disk.ts";
import { SqlPersistence } from "./sql-persistence.ts";

export type { NodeObjectOptions };

/**
 * The memory budget of all objects in this isolate, whatever their class. The platform terminates
 * all of them if the isolate's limit is exceeded.
 */
const ISOLATE = new SharedMemory();

/** The additional parts of a ring member. */
export interface MemberParts {
  /** The name of the cluster. */
  readonly name: string | undefined;
  readonly cluster: NodeParts["cluster"];
  readonly doors: ServedNodeParts["member"];
  readonly codec: ClientCodec;
  /** Accepts a connection from another member. */
  readonly accept: (stream: ByteStream) => void;
}

/**
 * A node in a Durable Object. A Worker calls these methods through the object's binding. See
 * NodeClient for their options and errors.
 */
export interface NodeObject extends CommandMethods {
  /**
   * Handles a request. A WebSocket at CLIENT_PATH is a client connection from `ringlet/web`, and a
   * WebSocket at "/" is a link from another member. Other requests are commands over HTTP.
   */
  fetch(request: Request): Promise<Response>;
}

/**
 * Defaults that differ from other runtimes, because an object has only 128 MB of memory and a
 * Worker is publicly reachable.
 */
const DEFAULTS: Partial<SettingValues> = {
  ceilingBytes: 64 * 1024 ** 2,
  hintBytes: 16 * 1024 ** 2,
  diskReserveBytes: 64 * 1024,
  requireEncryption: true,
};

/** A Durable Object class for a Worker to export. Each instance is a node. */
export type NodeObjectClass<Env> = new (state: ObjectState, env: Env) => NodeObject;

interface ObjectParts {
  readonly options: NodeObjectOptions;
  /** The kernel with all data types for a standalone node, or the ring kernel for a member. */
  readonly kernel: WebAssembly.Module;
  /** Undefined for a standalone node. */
  readonly member?: MemberParts;
  /** The factory for Raft groups. Undefined if collections are disabled. */
  readonly groups: NodeParts["groups"];
}

export function objectClass<Env>(configure: (env: Env) => ObjectParts): NodeObjectClass<Env> {
  return class extends DurableObject<Env> implements NodeObject {
    #running: Promise<Running> | undefined;

    async fetch(request: Request): Promise<Response> {
      return answer(await this.#node(), request);
    }

    get(...args: unknown[]) {
      return this.#call("get", args);
    }

    set(...args: unknown[]) {
      return this.#call("set", args);
    }

    del(...args: unknown[]) {
      return this.#call("del", args);
    }

    execute(...args: unknown[]) {
      return this.#call("execute", args);
    }

    transaction(...args: unknown[]) {
      return this.#call("transaction", args);
    }

    /** Forwards a call to the client. NodeObject declares the types of each overload. */
    async #call(method: keyof CommandMethods, args: unknown[]): Promise<never> {
      const { client } = await this.#node();
      return Reflect.apply(client[method], client, args) as never;
    }

    #node(): Promise<Running> {
      const stopped = () => {
        this.#running = undefined;
      };
      this.#running ??= start(this.ctx, configure(this.env), stopped).catch((error) => {
        stopped();
        throw error;
      });
      return this.#running;
    }
  };
}

interface Running {
  readonly member: MemberParts | undefined;
  readonly door: WebDoor;
  readonly client: CommandClient;
  readonly maxBodyBytes: () => number;
  readonly share: MemoryShare;
}

/**
 * Starts the node. `stopped` is called if the node closes after a kernel trap, so that the next
 * request can restart it.
 */
async function start(
  { storage }: ObjectState,
  { options, member, groups, kernel }: ObjectParts,
  stopped: () => void,
): Promise<Running> {
  const { ticketKeys, log, isolateMemoryBytes, settings } = readObjectOptions(options);
  const codec = member?.codec ?? loadClientCodec();
  const tickets =
    ticketKeys === undefined ? undefined : await ticketsOf(ticketKeys, member?.name, log);
  const share = ISOLATE.join(isolateMemoryBytes, () => RUNTIME.monotonic());
  const make = () =>
    new RingletNode({
      runtime: RUNTIME,
      kernel: instantiate<KernelExports>(kernel),
      log,
      share,
      groups,
      settings: { ...DEFAULTS, ...settings },
      table: persistOn(new SqlDisk(storage)),
      persistence: new SqlPersistence(storage),
      cluster: member?.cluster,
    });
  let node: RingletNode;
  try {
    node = make();
  } catch (error) {
    share.leave();
    throw error;
  }
  const served = new ServedNode({
    node,
    facts: FACTS,
    commands: allCommands,
    tickets,
    member: member?.doors,
  });
  try {
    await node.start();
    const door = await new Promise<WebDoor>((resolve, reject) => {
      const listen = async (opened: WebDoor) => {
        resolve(opened);
        return NOWHERE;
      };
      listenWeb(served, listen, codec).catch(reject);
    });
    const maxBodyBytes = () => node.settings.get("webMessageBytes");
    const client = new CommandClient(served.clientParts(codec));
    node.traps.onTrap(() => void served.close().then(stopped, stopped));
    return { member, door, client, maxBodyBytes, share };
  } catch (error) {
    await served.close();
    throw node.traps.failure ?? error;
  }
}

async function ticketsOf(
  keys: string,
  cluster = DEFAULT_CLUSTER_NAME,
  log: Logger,
): Promise<Tickets> {
  const tickets = new Tickets({ subtle: crypto.subtle, audiences: [cluster] });
  logSkippedKeys(await tickets.useKeys(keys), log);
  return tickets;
}

async function answer(running: Running, request: Request): Promise<Response> {
  const { door, member, maxBodyBytes, share } = running;
  // Without a proxy, the client can forge this header, so no client is treated as local.
  const remoteAddress = `worker/${request.headers.get("cf-connecting-ip") ?? "unknown"}:0`;
  if (request.headers.get("upgrade")?.toLowerCase() !== "websocket") {
    if (Number(request.headers.get("content-length") ?? 0) > maxBodyBytes()) {
      const reason = `the body is longer than ${maxBodyBytes()} bytes`;
      return door.refuse({ status: 413, reason }, request.headers.get("origin"));
    }
    if (Number(request.headers.get("content-length") ?? 0) > share.clientBudget) {
      const reason = `the objects of this isolate have no memory left for the body: together they may take ${share.limitBytes} bytes (isolateMemoryBytes); nothing was run`;
      return door.refuse({ status: 503, reason }, request.headers.get("origin"));
    }
    return door.answer(request, { isLocal: false, remoteAddress, openPipe });
  }
  const isClient = new URL(request.url).pathname === CLIENT_PATH;
  const origin = request.headers.get("origin");
  const refusal = isClient ? door.refuseSocket(origin) : refuseMember(member, origin);
  if (refusal) return new Response(`${refusal}\n`, { status: 403 });
  const { 0: theirs, 1: ours } = new WebSocketPair();
  const stream = opened(ours, remoteAddress);
  if (isClient) door.acceptSocket(stream);
  else member!.accept(stream);
  return new Response(null, { status: 101, webSocket: theirs } as ResponseInit);
}

/**
 * Workers do not cancel a ReadableStream when its client disconnects, but fail writes to this pipe.
 */
const openPipe = () => new IdentityTransformStream();

function refuseMember(member: MemberParts | undefined, origin: string | null): string | undefined {
  if (member === undefined) return `this is a standalone node: clients connect at ${CLIENT_PATH}`;
  return origin === null ? undefined : "only members connect here, not web pages";
}

const RUNTIME: Runtime = {
  ...webRuntime,
  endOfTurn: (task) => {
    setImmediate(task);
  },
  nextTurn: (task) => {
    setImmediate(task);
  },
};

/** A placeholder listener, because a Durable Object has no listen address. */
const NOWHERE = { host: "", port: 0, close: async () => {} };

const FACTS = {
  version: RINGLET_VERSION,
  platform: "Workers",
  processId: 0,
  residentBytes: () => 0,
  cpuSeconds: () => ({ user: 0, system: 0 }),
};
