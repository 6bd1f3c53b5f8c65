// A node with its doors: what serves clients and operators on any runtime.

import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import { MetricRegistry } from "../base/metrics.ts";
import type { Runtime } from "../base/runtime.ts";
import type { NodeClientParts } from "../client/command-client.ts";
import { MemoryClient, type MemoryClientParts } from "../client/memory-client.ts";
import { limitsOf } from "../client/request-limits.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { RequestLimits } from "../codec/request-writer.ts";
import { hostOf } from "../link/failure.ts";
import { RepeatedLog } from "../link/repeated-log.ts";
import type { ServerBehind } from "../node/backend.ts";
import type { RingletNode } from "../node/node.ts";
import type { RingView } from "../ring/report/view.ts";
import type { CommandSet } from "../server/command-set.ts";
import { Dispatcher } from "../server/dispatcher.ts";
import { ExpiryEvents } from "../server/messages/expiry-events.ts";
import { KeyspaceEvents } from "../server/messages/keyspace-events.ts";
import type { Migrate } from "../server/migration.ts";
import { ChangePushes } from "../server/pushes/change-pushes.ts";
import type { NodeFacts } from "../server/session-command.ts";
import type { Tickets } from "../server/tickets/tickets.ts";
import { HeldStream } from "../store/disk/held-stream.ts";
import { ContainedStream } from "../store/kernel/contained-stream.ts";
import type { TrapGuard } from "../store/kernel/trap-guard.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { ByteStream, Listener, RefusedStream } from "../transport/stream.ts";
import { readAdvertised } from "./advertised.ts";
import { DoorLimits } from "./door-limits.ts";
import type { MemberDoors } from "./member-doors.ts";
import { addChangeMetrics } from "./metrics/change-metrics.ts";
import { addDiskMetrics } from "./metrics/disk-metrics.ts";
import { addEntropyMetrics } from "./metrics/entropy-metrics.ts";
import { addGroupMetrics } from "./metrics/group-metrics.ts";
import { addMapMetrics } from "./metrics/map-metrics.ts";
import { addMessageMetrics } from "./metrics/message-metrics.ts";
import { addNodeMetrics } from "./metrics/node-metrics.ts";
import { RespDoor, type RespDoorLimits, type RespDoorParts } from "./resp/door.ts";

/** What a runtime gives a node that serves. */
export interface ServedNodeParts {
  readonly node: RingletNode;
  /** What the runtime knows of the process; the port is the node's own to tell. */
  readonly facts: Omit<NodeFacts, "port">;
  /** What clients can send: `allCommands`, or few at first. */
  readonly commands: CommandSet;
  /** What reads the tickets of clients; undefined where the node takes none. */
  readonly tickets?: Tickets | undefined;
  /** Databases that a majority of the members agrees on: openStrict(). */
  readonly strict?: StrictKeyspace | undefined;
  /** Begins to close the node, for the command SHUTDOWN; undefined: clients may not. */
  readonly shutdown?: (() => void) | undefined;
  /** Moves keys to other servers, for MIGRATE; undefined: nothing does. */
  readonly migrate?: Migrate | undefined;
  /** For a member of a ring: `memberDoors`. */
  readonly member?: MemberDoors | undefined;
  /** For a node with a server behind it: serveFromBehind(). */
  readonly behind?:
    | ((behind: ServerBehind, parts: BehindParts) => RespDoorParts["serve"])
    | undefined;
}

/** What serves clients from a server behind the node works with. */
export interface BehindParts {
  readonly runtime: Runtime;
  readonly dispatcher: Dispatcher;
  readonly metrics: MetricRegistry;
  readonly limits: RespDoorLimits;
}

/** Opens a place for streams: listenTcp() of a runtime with its address. `refused` hears of connections that become none. */
export type Listen = (
  accept: (stream: ByteStream) => void,
  refused: (connection: RefusedStream) => void,
) => Promise<Listener>;

/** What holds clients: it ends with the node. */
export interface Door {
  /** Clients that are connected. */
  readonly connections: { readonly size: number };
  /** Takes no more clients; resolves when all are gone, what they have sent being answered. */
  drain(): Promise<void>;
  /** Closes every connection now. */
  close(): void;
}

/** A door that says to who is not let in why. */
export interface RefusingDoor extends Door {
  refuse(stream: ByteStream | undefined, reason: string): void;
}

export class ServedNode {
  readonly node: RingletNode;
  readonly dispatcher: Dispatcher;
  readonly metrics = new MetricRegistry();
  /** What operators see of the ring; undefined for a node that is alone. */
  readonly ring: RingView | undefined;
  /** Where its clients connect; 0: nowhere. */
  clientPort = 0;
  /** The same as others are told (--advertise); undefined: nowhere. */
  #clientAddress: HostPort | undefined;
  readonly limits: RespDoorLimits;
  readonly #door: RespDoor;
  /** All that hold clients, that of Redis clients first. */
  readonly #doors: Door[];
  readonly #listeners: Listener[] = [];
  readonly #said: RepeatedLog;
  #isDraining = false;
  #closed: Promise<void> | undefined;

  constructor(parts: ServedNodeParts) {
    const { node, facts, tickets, strict, shutdown } = parts;
    const { runtime, settings, log, store, ring, behind } = node;
    const member = ring && needed(parts.member, "member");
    const report = member?.report(ring!, store);
    this.node = node;
    this.ring = report;
    this.#said = new RepeatedLog(log);
    this.dispatcher = new Dispatcher({
      store,
      settings,
      runtime,
      log,
      tickets,
      strict,
      facts: { ...facts, port: () => this.clientPort },
      ring:
        member &&
        ((common) =>
          member.clients({
            ...common,
            ring: ring!,
            server: behind?.redis,
            items: behind?.memcached,
          })),
      backend: node.backend,
      entropy: node.entropy,
      groups: node.groups,
      persisted: node.persisted,
      members: report && {
        list: () => report.members(),
        onChange: (listener) => ring?.onMembers(listener),
      },
      clientAddress: () => this.#clientAddress,
      changes: new ChangePushes(node.changes, node.changeRelay),
      messages: node.messages,
      commands: parts.commands,
      migrate: parts.migrate,
      ...(shutdown === undefined ? {} : { shutdown }),
    });
    const { dispatcher, metrics } = this;
    const limits = new DoorLimits(settings, node.share);
    this.limits = limits;
    const serve =
      behind === undefined
        ? (stream: ByteStream) => stream
        : needed(parts.behind, "behind")(behind, { runtime, dispatcher, metrics, limits });
    this.#door = new RespDoor({ node, dispatcher, limits, serve });
    this.#doors = [this.#door];
    const { share } = node;
    if (share !== undefined) node.onTick(() => share.holdForClients(this.#door.heldBytes));
    node.onTick(() => dispatcher.tick());
    addNodeMetrics(metrics, dispatcher, this.#door);
    addChangeMetrics(metrics, node.changes, dispatcher.changes);
    const { channels, clients, keyspaces } = dispatcher;
    for (const { changes: streams } of keyspaces.all) {
      new ExpiryEvents({ settings, log, streams, channels });
    }
    new KeyspaceEvents({ settings, store, keyspaces, channels, clients });
    addMessageMetrics(metrics, dispatcher.channels, node.messages);
    addMapMetrics(metrics, node.map);
    if (node.groups !== undefined) addGroupMetrics(metrics, node.groups);
    strict?.addMetrics(metrics, () => strict.describe(dispatcher));
    dispatcher.state.onChange((state) => ring?.gossip?.pause(state !== "normal"));
    if (report !== undefined) member!.addMetrics(metrics, report);
    if (node.persisted !== undefined) addDiskMetrics(metrics, node.persisted, store);
    if (node.entropy !== undefined) addEntropyMetrics(metrics, node.entropy);
    // The trap has been reported, and an error while closing adds nothing to it.
    node.traps.onTrap(() => void this.close().catch(() => {}));
  }

  /** Lets Redis clients in; resolves to where. Throws RingletError MEMCACHED_BEHIND for a node with a memcached server behind it. */
  async listen(listen: Listen): Promise<Listener> {
    this.requireRedis();
    const told = readAdvertised(this.node.settings.get("clientAddress"));
    const listener = await listen(
      (stream) => this.accept(stream),
      (connection) => this.refused(connection, this.#door),
    );
    this.clientPort = listener.port;
    this.#clientAddress = { host: told?.host ?? listener.host, port: told?.port || listener.port };
    this.node.ring?.members.serveClients(this.#clientAddress);
    this.addListener(listener);
    return listener;
  }

  /** Takes a client of Redis's protocol, over any stream. */
  accept(stream: ByteStream): void {
    try {
      this.#door.accept(this.held(stream));
    } catch (error) {
      stream.destroy();
      this.node.traps.absorb(error);
    }
  }

  /** Has a door end with the node. */
  addDoor(door: Door): void {
    this.#doors.push(door);
  }

  /** Closes a listener with the node, when all clients are gone. */
  addListener(listener: Listener): void {
    if (this.#closed === undefined) this.#listeners.push(listener);
    else void listener.close();
  }

  /** The stream of a client whose replies leave when the disk has what they speak of. */
  held(stream: ByteStream): ByteStream {
    const { persisted, traps } = this.node;
    const contained = new ContainedStream(stream, traps);
    return persisted === undefined
      ? contained
      : new HeldStream(
          contained,
          persisted,
          this.node.ring === undefined ? "with the turn" : "at once",
        );
  }

  /** A client could not be let in. */
  refused(connection: RefusedStream, door: RefusingDoor): void {
    const { remoteAddress, reason, stream } = connection;
    const host = hostOf(remoteAddress);
    this.#said.say(`host ${host}`, reason, `Refused a client at ${host}: ${reason}.`);
    door.refuse(stream, reason);
  }

  /** Whether a memcached server keeps the data. */
  get keepsInMemcached(): boolean {
    return this.node.backend?.options.kind === "memcached";
  }

  /** Throws RingletError MEMCACHED_BEHIND for a node with a memcached server behind it. */
  requireRedis(): void {
    if (this.keepsInMemcached) throw new RingletError("MEMCACHED_BEHIND", MEMCACHED_BEHIND);
  }

  /** How long the commands of a program may be. */
  get requestLimits(): RequestLimits {
    const { settings, backend } = this.node;
    return limitsOf(settings, backend !== undefined);
  }

  /** What a client of this process is made of: its commands go the way of all others'. */
  clientParts(codec: ClientCodec): NodeClientParts {
    const { runtime, settings, traps } = this.node;
    const limits = this.requestLimits;
    const refusal = this.keepsInMemcached
      ? { code: "MEMCACHED_BEHIND", message: `${MEMCACHED_BEHIND}; nothing was sent` }
      : undefined;
    return {
      runtime,
      name: "embedded",
      connect: (introduce) => {
        const client = new EmbeddedClient({ codec, limits }, traps);
        this.#door.accept(this.held(client), true);
        introduce(client);
        return client;
      },
      password: () => settings.get("password"),
      get refusal() {
        return traps.failure ?? refusal;
      },
    };
  }

  /** Whether it takes no more clients. */
  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** Clients that are connected. */
  get clientCount(): number {
    return this.#doors.reduce((count, { connections }) => count + connections.size, 0);
  }

  /**
   * Takes no more clients, answers what has been received, and closes each connection when its replies have left. Resolves when
   * all are gone, or after the setting drainTimeoutMs; how many were left then.
   */
  async drain(): Promise<number> {
    this.#isDraining = true;
    this.node.ring?.members.say("leaving");
    const timeoutMs = this.node.settings.get("drainTimeoutMs");
    await new Promise<void>((resolve) => {
      const timer = this.node.runtime.after(timeoutMs, resolve);
      Promise.all(this.#doors.map((door) => door.drain())).then(() => {
        timer.cancel();
        resolve();
      });
    });
    return this.clientCount;
  }

  /** Closes every connection and listener, and the node. Safe to call again. */
  close(): Promise<void> {
    this.#isDraining = true;
    this.#closed ??= this.node.traps.despiteTraps([
      ...this.#doors.map((door) => () => door.close()),
      () => this.node.close(),
      () => Promise.all(this.#listeners.map((listener) => listener.close())),
    ]);
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/** A connection of the application that embeds the node. After a trap, its commands fail with that. */
class EmbeddedClient extends MemoryClient {
  readonly #traps: TrapGuard;

  constructor(parts: MemoryClientParts, traps: TrapGuard) {
    super(parts);
    this.#traps = traps;
  }

  protected override lost(): RingletError {
    return this.#traps.failure ?? super.lost();
  }
}

/** A part that this node cannot do without. */
function needed<T>(part: T | undefined, name: keyof ServedNodeParts): T {
  if (part === undefined) throw new Error(`the node is served without "${name}"`);
  return part;
}

const MEMCACHED_BEHIND =
  "the data of this node is in a memcached server, which runs no Redis commands: use a memcached client";
