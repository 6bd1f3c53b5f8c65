// Combines a node with its doors (listeners), so that it can serve clients and operators on any
// runtime.

import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import { MetricRegistry } from "../base/metrics.ts";
import type { Runtime } from "../base/runtime.ts";
import type { NodeClientParts } from "../client/command-client.ts";
import { MemoryClient, type MemoryClientParts } from "../client/memory-client.ts";
import { ANY_NODE, limitsOf } from "../client/request-limits.ts";
import type { RingView } from "../cluster/report/view.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { RequestLimits } from "../codec/request-writer.ts";
import type { Keyspace } from "../engine/keyspace.ts";
import type { HealthMonitor } from "../health/monitor.ts";
import type { ClusterHealth } from "../health/status.ts";
import { hostOf } from "../link/failure.ts";
import { RepeatedLog } from "../link/repeated-log.ts";
import type { ProxyBackend } from "../node-lifecycle/backend.ts";
import type { RingletNode } from "../node-lifecycle/node.ts";
import type { ClientState } from "../server/client-state.ts";
import type { CommandSet } from "../server/command-set.ts";
import { Dispatcher } from "../server/dispatcher.ts";
import { ExpiryEvents } from "../server/messages/expiry-events.ts";
import { KeyspaceEvents } from "../server/messages/keyspace-events.ts";
import { LocalNotifier, type Notifier } from "../server/messages/notifier.ts";
import type { Migrate } from "../server/migration.ts";
import { isHidden, type OwnRole, roleOf } from "../server/own-connections.ts";
import { ChangePushes } from "../server/pushes/change-pushes.ts";
import type { NodeFacts } from "../server/session-command.ts";
import type { Forwarding } from "../server/shards/forwarding.ts";
import type { Tickets } from "../server/tickets/tickets.ts";
import { HeldStream } from "../store/disk/held-stream.ts";
import { ContainedStream } from "../store/kernel/contained-stream.ts";
import type { TrapGuard } from "../store/kernel/trap-guard.ts";
import type { ValueFormat } from "../store/value-format.ts";
import type { StrictKeyspace } from "../strict/keyspace.ts";
import type { ByteStream, Listener, RefusedStream } from "../transport/stream.ts";
import { advertisedPort, advertisedTlsPort, readAdvertised } from "./advertised.ts";
import { ClientMemory } from "./client-memory.ts";
import { logLowDiskSpace } from "./disk-log.ts";
import { DoorLimits } from "./door-limits.ts";
import type { MemberDoors } from "./member-doors.ts";
import { logFullMemory } from "./memory-log.ts";
import { addChangeMetrics } from "./metrics/change-metrics.ts";
import { addDiskMetrics } from "./metrics/disk-metrics.ts";
import { addEntropyMetrics } from "./metrics/entropy-metrics.ts";
import { addGroupMetrics } from "./metrics/group-metrics.ts";
import { addMapMetrics } from "./metrics/map-metrics.ts";
import { addMessageMetrics } from "./metrics/message-metrics.ts";
import { addNodeMetrics } from "./metrics/node-metrics.ts";
import type { RespConnection } from "./resp/connection.ts";
import {
  type KnownClient,
  RespDoor,
  type RespDoorLimits,
  type RespDoorParts,
} from "./resp/door.ts";
import type { MemberWatch } from "./watch/member-watch.ts";
import type { WatchedStream } from "./watch/watched-stream.ts";

/** The parts that a runtime provides to create a ServedNode. */
export interface ServedNodeParts {
  readonly node: RingletNode;
  /** Information about the process. The node fills in the port itself. */
  readonly facts: Omit<NodeFacts, "port">;
  /** The commands that clients can send: `allCommands`, or a smaller initial set. */
  readonly commands: CommandSet;
  /** Verifies client tickets (JWTs). Undefined if the node does not accept tickets. */
  readonly tickets?: Tickets | undefined;
  /** The strict databases, which are replicated with Raft. Created by openStrict(). */
  readonly strict?: StrictKeyspace | undefined;
  /**
   * Starts closing the node for the SHUTDOWN command. If undefined, clients cannot shut the node
   * down.
   */
  readonly shutdown?: (() => void) | undefined;
  /** Moves keys to other servers for the MIGRATE command. If undefined, MIGRATE is unavailable. */
  readonly migrate?: Migrate | undefined;
  /**
   * Loads the handler for the embedding application's HTTP requests. If undefined, the application
   * cannot send any.
   */
  readonly loadEmbeddedWeb?: (() => Promise<EmbeddedWeb>) | undefined;
  /** Required if the strict databases have shards. */
  readonly forwarding?:
    | ((...parts: ConstructorParameters<typeof Forwarding>) => Forwarding)
    | undefined;
  /** Required for a ring member. Pass `memberDoors`. */
  readonly member?: MemberDoors | undefined;
  /** Required in proxy mode. Pass the function that proxy-mode.ts exports. */
  readonly proxy?: ((proxy: ProxyBackend, parts: ProxyParts) => RespDoorParts["serve"]) | undefined;
}

/** Answers a request of the HTTP API in this process. */
export type EmbeddedWeb = (request: Request) => Promise<Response>;

/** The dependencies for serving clients from a backend. */
export interface ProxyParts {
  readonly runtime: Runtime;
  readonly dispatcher: Dispatcher;
  readonly metrics: MetricRegistry;
  readonly limits: RespDoorLimits;
}

/**
 * Starts a stream listener. This is a runtime's listenTcp() bound to an address. `refused` is
 * called for connections that the transport rejects.
 */
export type Listen = (
  accept: (stream: ByteStream) => void,
  refused: (connection: RefusedStream) => void,
) => Promise<Listener>;

/** A listener's set of client connections. It is closed together with the node. */
export interface Door {
  /** The open connections. */
  readonly connections: { readonly size: number };
  /**
   * Stops accepting clients. Resolves when all clients have received their replies and
   * disconnected.
   */
  drain(): Promise<void>;
  /** Starts no more of the commands that are buffered while the door drains. */
  halt?(): void;
  /** Closes every connection immediately. */
  close(): void;
}

/** A door that can tell a refused client the reason. */
export interface RefusingDoor extends Door {
  refuse(stream: ByteStream | undefined, reason: string): void;
}

/** The share of `drainTimeoutMs` that the handover may take. */
const HAND_OVER_SHARE = 1 / 4;

export class ServedNode {
  readonly node: RingletNode;
  readonly dispatcher: Dispatcher;
  readonly metrics = new MetricRegistry();
  /** The view of the ring for operators. Undefined for a standalone node. */
  readonly ring: RingView | undefined;
  /** Computes the health of the cluster. Undefined for a standalone node. */
  readonly clusterHealth: (() => ClusterHealth) | undefined;
  /** Tests the health rules. Set by watchRules(), which a member in a Durable Object does not call. */
  health: HealthMonitor | undefined;
  /** Watches the network clients. Undefined for a standalone node. */
  readonly watch: MemberWatch | undefined;
  /** The client port, or 0 if the node is not listening. */
  clientPort = 0;
  /**
   * The client address that is advertised to others (--advertise). Undefined if the node is not
   * listening.
   */
  #clientAddress: HostPort | undefined;
  readonly limits: RespDoorLimits;
  /** The account of the memory that is held for clients, on all ports. */
  readonly memory: ClientMemory;
  readonly #door: RespDoor;
  /** All doors, starting with the RESP door. */
  readonly #doors: Door[];
  readonly #listeners: Listener[] = [];
  /** The listeners for Redis clients, which close first. */
  readonly #respListeners: Listener[] = [];
  /** The listeners that have been closed, and wait for their connections to end. */
  readonly #unlistened: Promise<void>[] = [];
  readonly #said: RepeatedLog;
  readonly #member: MemberDoors | undefined;
  readonly #loadEmbeddedWeb: ServedNodeParts["loadEmbeddedWeb"];
  #embeddedWeb: Promise<EmbeddedWeb> | undefined;
  #isDraining = false;
  /** The Runtime.monotonic() time at which the latest drain() times out. */
  #stopsAt: number | undefined;
  #refusesSockets = false;
  #closed: Promise<void> | undefined;

  constructor(parts: ServedNodeParts) {
    const { node, facts, tickets, strict, shutdown } = parts;
    const { runtime, settings, log, store, ring, proxy } = node;
    const member = ring && needed(parts.member, "member");
    const report = member?.report(ring!, store);
    this.node = node;
    this.ring = report;
    this.#said = new RepeatedLog(log);
    this.#member = member;
    this.#loadEmbeddedWeb = parts.loadEmbeddedWeb;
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
            server: proxy?.redis,
            items: proxy?.memcached,
          })),
      backend: node.backend,
      entropy: node.entropy,
      groups: node.groups,
      persisted: node.persisted,
      members: report && {
        list: () => report.members(),
        onChange: (listener) => ring?.onMembers(listener),
        ring,
        onTopology: (listener) => ring?.keeper.onChange(listener),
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
      proxy === undefined
        ? (stream: ByteStream) => stream
        : needed(parts.proxy, "proxy")(proxy, { runtime, dispatcher, metrics, limits });
    dispatcher.onStrict((opened) => {
      if (opened.shards === undefined) return;
      dispatcher.useForwarding(
        needed(parts.forwarding, "forwarding")(node, dispatcher, opened, () =>
          this.watch?.clients.untilCaughtUp(),
        ),
      );
    });
    this.memory = new ClientMemory(node, limits, () => sharedStateBytes(dispatcher));
    dispatcher.clients.budget = this.memory;
    this.#door = new RespDoor({ node, dispatcher, limits, memory: this.memory, serve });
    this.#doors = [this.#door];
    const { share } = node;
    this.watch = member?.watchMember?.(this, this.#door.connections);
    const rest = ring?.rest;
    const { statistics } = dispatcher;
    rest?.watches(() => statistics.kernelCommands + statistics.hostCommands.total);
    rest?.watchesStrictCommands(() => statistics.strictCommands("total"));
    rest?.requires(() => {
      const { access, tracking, fence } = dispatcher;
      const isTracking = tracking.counts.clients !== 0 || tracking.reports !== undefined;
      return !access.hasTicketHolders && !access.isPending && !isTracking && fence === undefined;
    });
    node.onTick(
      () => {
        this.watch?.tick();
        share?.holdForClients(this.memory.bytes);
        if (rest?.isOn !== true) dispatcher.tick();
      },
      // A ticket can be revoked at any time.
      () => (dispatcher.access.hasTicketHolders ? 0 : Number.POSITIVE_INFINITY),
    );
    // A stopping member waits only briefly for its clients to hear of that from the others.
    ring?.members.onLifeChange(() => dispatcher.clustering.tick());
    node.onWake(() => statistics.sample(runtime.monotonic()));
    addNodeMetrics(metrics, dispatcher, this.#door);
    addChangeMetrics(metrics, node.changes, dispatcher.changes);
    const { channels } = dispatcher;
    const notifyOf = (keyspace: Keyspace<ClientState>, notifier: Notifier) => {
      new ExpiryEvents({ notifier, log, streams: keyspace.changes });
      new KeyspaceEvents(keyspace, notifier);
    };
    const ownNotifier =
      member?.notifier(dispatcher.ring!, settings, channels) ??
      new LocalNotifier(settings, channels);
    notifyOf(dispatcher.keyspaces.all[0]!, ownNotifier);
    dispatcher.onStrict((opened) => {
      const { forwarding } = dispatcher;
      if (forwarding !== undefined) this.addDoor(forwarding);
      notifyOf(opened, forwarding?.notifier(ownNotifier) ?? new LocalNotifier(settings, channels));
    });
    addMessageMetrics(metrics, dispatcher.channels, node.messages);
    addMapMetrics(metrics, node.map);
    if (node.groups !== undefined) addGroupMetrics(metrics, node.groups);
    dispatcher.onStrict((opened) => opened.addMetrics(metrics, () => opened.describe(dispatcher)));
    dispatcher.state.onChange((state) => ring?.gossip?.pause(state !== "normal"));
    if (report !== undefined) member!.addMetrics(metrics, report, dispatcher.ring!);
    member?.serveSummary(ring!, this);
    this.clusterHealth = member?.watchHealth(this);
    if (node.persisted !== undefined) {
      addDiskMetrics(metrics, node.persisted, dispatcher);
      logLowDiskSpace(node, dispatcher);
    }
    logFullMemory(node, dispatcher);
    if (node.entropy !== undefined) addEntropyMetrics(metrics, node.entropy);
    // The trap has been reported, and an error while closing adds nothing to it.
    node.traps.onTrap(() => void this.close().catch(() => {}));
  }

  /**
   * Starts listening for Redis clients, and resolves to the listener. Throws RingletError
   * MEMCACHED_BEHIND if the node has a memcached backend.
   */
  async listen(listen: Listen): Promise<Listener> {
    this.requireRedis();
    const advertised = readAdvertised(this.node.settings.get("clientAddress"));
    const listener = await listen(
      (stream) => {
        const session = this.acceptSocket(stream)?.session;
        if (session !== undefined) this.dispatcher.clustering.ports.onDataPort.add(session);
      },
      (connection) => this.refused(connection, this.#door),
    );
    this.clientPort = listener.port;
    this.#clientAddress = {
      host: advertised?.host ?? listener.host,
      port: advertised?.port || listener.port,
    };
    const tlsPort = advertisedTlsPort(listener, this.#clientAddress.port);
    this.dispatcher.clustering.listening(listener.tlsPort, tlsPort);
    this.node.ring?.members.serveClients(this.#clientAddress, tlsPort);
    this.addRespListener(listener);
    return listener;
  }

  /** Opens the Sentinel port, and resolves to its listener. `data` is the result of listen(). */
  async listenAsSentinel(listen: Listen, data: Listener): Promise<Listener> {
    const { clustering } = this.dispatcher;
    const listener = await listen(
      (stream) => {
        const session = this.acceptSocket(stream)?.session;
        if (session !== undefined) clustering.noteSentinelClient(session);
      },
      (connection) => this.refused(connection, this.#door),
    );
    const advertised = advertisedPort(listener.port, data, this.#clientAddress!.port);
    clustering.ports.sentinelPort = listener.port;
    clustering.serving.sentinelPort = advertised;
    this.node.ring?.members.serveSentinel(advertised);
    this.addRespListener(listener);
    return listener;
  }

  /**
   * Accepts a Redis client on any byte stream, and returns its connection unless it is refused. For
   * `isTrusted` and `role`, see Trust. For `known`, see RespDoor.accept().
   */
  accept(
    stream: ByteStream,
    isTrusted = false,
    known?: KnownClient,
    role?: OwnRole,
  ): RespConnection | undefined {
    try {
      const origin = isTrusted && stream.isForwarded !== true ? undefined : this.watched(stream);
      const held = this.held(origin ?? stream, true);
      const connection = this.#door.accept(held, role ?? isTrusted, known, origin);
      // A request over HTTP has a connection of its own, whose subscription nobody would repeat.
      if (connection !== undefined)
        connection.canReconnect = !isTrusted && !(stream instanceof MemoryClient);
      return connection;
    } catch (error) {
      stream.destroy();
      this.node.traps.absorb(error);
      return undefined;
    }
  }

  /**
   * Accepts a Redis client of a listener. A connection that completes while the listener closes
   * gets no reply, because clients reconnect after a closed connection, but not after an error.
   */
  acceptSocket(stream: ByteStream): RespConnection | undefined {
    if (!this.#refusesSockets) return this.accept(stream);
    stream.destroy();
    return undefined;
  }

  /** Accepts a Redis client of the embedding application. Throws like #requireServing(). */
  acceptEmbedded(stream: ByteStream): void {
    this.#requireServing();
    this.accept(stream, true);
  }

  /** Answers an HTTP request of the embedding application. Rejects like #requireServing(). */
  async answerEmbedded(request: Request): Promise<Response> {
    this.#embeddedWeb ??= needed(this.#loadEmbeddedWeb, "loadEmbeddedWeb")().catch((error) => {
      this.#embeddedWeb = undefined;
      throw error;
    });
    const answer = await this.#embeddedWeb;
    this.#requireServing();
    return answer(request);
  }

  /** Throws RingletError KERNEL_TRAP, CLOSED or MEMCACHED_BEHIND if Redis clients are refused. */
  #requireServing(): void {
    const { failure } = this.node.traps;
    if (failure !== undefined) throw failure;
    if (this.#isDraining) throw new RingletError("CLOSED", "the node is closed; nothing was sent");
    this.requireRedis();
  }

  /** Registers a door to be drained and closed with the node. */
  addDoor(door: Door): void {
    this.#doors.push(door);
  }

  /** Registers a listener to be closed with the node, after all clients have disconnected. */
  addListener(listener: Listener): void {
    if (this.#closed === undefined) this.#listeners.push(listener);
    else void listener.close();
  }

  /** Registers a listener for Redis clients, to be closed before the clients are drained. */
  addRespListener(listener: Listener): void {
    if (this.#refusesSockets) this.#unlistened.push(listener.close());
    else this.#respListeners.push(listener);
  }

  /** Frees the addresses of the listeners for another process. The connections stay open. */
  stopListening(): void {
    this.#refuseSockets();
    for (const listener of this.#listeners.splice(0)) this.#unlistened.push(listener.close());
  }

  #refuseSockets(): void {
    this.#refusesSockets = true;
    for (const listener of this.#respListeners.splice(0)) this.#unlistened.push(listener.close());
  }

  /** Wraps the stream of a network client for held(). Returns undefined on a standalone node. */
  watched(stream: ByteStream): WatchedStream | undefined {
    return this.watch?.clients.watch(stream);
  }

  /**
   * Wraps a client's stream so that kernel traps are contained, and replies are sent only after the
   * changes that they report are on disk, or as safe in a home as its mode requires.
   */
  held(stream: ByteStream, isRedis = false): ByteStream {
    const { persisted, traps } = this.node;
    const contained = new ContainedStream(stream, traps);
    const home = this.dispatcher.state.bucket?.home;
    if (home !== undefined && isRedis) return home.hold(contained);
    const settling = persisted ?? home?.output;
    return settling === undefined
      ? contained
      : new HeldStream(
          contained,
          settling,
          this.node.ring === undefined ? "with the turn" : "at once",
        );
  }

  /**
   * Logs a connection that the transport rejected, and passes it to the door to send the reason.
   */
  refused(connection: RefusedStream, door: RefusingDoor): void {
    const { remoteAddress, reason, stream } = connection;
    const host = hostOf(remoteAddress);
    this.#said.say(`host ${host}`, reason, `Refused a client at ${host}: ${reason}.`);
    door.refuse(stream, reason);
  }

  /** True if the data is stored in a memcached backend. */
  get hasMemcachedBackend(): boolean {
    return this.node.backend?.options.kind === "memcached";
  }

  /** Throws RingletError MEMCACHED_BEHIND if the node has a memcached backend. */
  requireRedis(): void {
    if (this.hasMemcachedBackend) throw new RingletError("MEMCACHED_BEHIND", MEMCACHED_BEHIND);
  }

  /** The size limits for the application's commands. */
  get requestLimits(): RequestLimits {
    const { settings, backend } = this.node;
    return limitsOf(settings, backend !== undefined);
  }

  /**
   * Returns the parts for an in-process client. Its commands take the same path as those of network
   * clients. The node's own clients, such as that of an import, have another `name`, from which
   * they get their OwnRole. For `yields`, see NodeClientParts.
   */
  clientParts(codec: ClientCodec, yields = false): NodeClientParts {
    const { runtime, traps } = this.node;
    const limits = this.requestLimits;
    const ownLimits = {
      ...ANY_NODE,
      get maxArgumentBytes() {
        return limits.maxArgumentBytes;
      },
    };
    const refusal = this.hasMemcachedBackend
      ? { code: "MEMCACHED_BEHIND", message: `${MEMCACHED_BEHIND}; nothing was sent` }
      : undefined;
    const accept = (client: EmbeddedClient, role: OwnRole) =>
      this.#door.accept(this.held(client), role);
    return {
      runtime,
      yields,
      name: "embedded",
      connect(introduce) {
        const role = roleOf(this.name);
        const own = isHidden(role) ? ownLimits : limits;
        const client = new EmbeddedClient({ codec, limits: own }, traps);
        accept(client, role);
        introduce(client);
        return client;
      },
      // A trusted connection needs no password, so it cannot send an outdated one.
      password: () => "",
      get refusal() {
        return traps.failure ?? refusal;
      },
    };
  }

  /** True if the node has begun to shut down. */
  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** The number of connected clients. */
  get clientCount(): number {
    return this.#doors.reduce((count, { connections }) => count + connections.size, 0);
  }

  /**
   * Hands this member's roles over, stops accepting clients, answers the commands already received,
   * and closes each connection once its replies are sent. A command that gets no reply has not run.
   * Resolves when all clients are gone or after `drainTimeoutMs`, to the number of clients that
   * remain. Within that time, it also waits while other members need a log that is only in memory.
   */
  async drain(): Promise<number> {
    this.#isDraining = true;
    const { runtime, settings } = this.node;
    let timeoutMs = settings.get("drainTimeoutMs");
    const handingOver = this.#member?.handOver(this, timeoutMs * HAND_OVER_SHARE);
    const deadline = runtime.monotonic() + timeoutMs;
    this.#stopsAt = deadline;
    const passingOn = this.#member?.passOnLogs(this, deadline);
    if (handingOver !== undefined) {
      await handingOver;
      timeoutMs = Math.max(0, Math.floor(deadline - runtime.monotonic()));
    }
    this.#refuseSockets();
    // The rest of the time is for the commands that have started, which may wait for other members.
    const halting = runtime.after(Math.floor(timeoutMs / 3), () => {
      for (const door of this.#doors) door.halt?.();
    });
    await new Promise<void>((resolve) => {
      const timer = runtime.after(timeoutMs, resolve);
      Promise.all(this.#doors.map((door) => door.drain())).then(() => {
        timer.cancel();
        resolve();
      });
    });
    halting.cancel();
    if (passingOn !== undefined) await passingOn;
    return this.clientCount;
  }

  /** See RdbFile.saveAtStop(). Returns undefined if this node does not write an RDB file. */
  saveAtStop(isForced?: boolean): Promise<boolean> | undefined {
    return this.dispatcher.state.rdbFile?.saveAtStop?.(isForced);
  }

  /**
   * The last step before a member closes its Raft groups, with or without drain(). It gives up their
   * leadership, passes on the logs that are only in memory, and reports those that are lost. Returns
   * undefined if there is nothing to wait for.
   */
  stepDown(): Promise<unknown> | undefined {
    this.#isDraining = true;
    const member = this.#member;
    if (member === undefined) return undefined;
    const { runtime, settings } = this.node;
    const timeoutMs = settings.get("drainTimeoutMs");
    const hasHandedOver = this.#stopsAt !== undefined;
    const waits = [
      hasHandedOver ? undefined : member.stepDown(this, timeoutMs * HAND_OVER_SHARE),
      member.passOnLogs(this, this.#stopsAt ?? runtime.monotonic() + timeoutMs),
    ];
    const report = () => member.reportLastCopies(this);
    return waits.every((wait) => wait === undefined) ? report() : Promise.all(waits).then(report);
  }

  /** Closes all connections and refuses new ones. The table stays readable until close(). */
  closeDoors(): Promise<void> {
    this.#isDraining = true;
    this.#refuseSockets();
    return this.node.traps.despiteTraps(this.#doors.splice(0).map((door) => () => door.close()));
  }

  /** Closes all connections, the listeners and the node. Safe to call more than once. */
  close(): Promise<void> {
    this.#isDraining = true;
    this.#refuseSockets();
    this.#closed ??= this.node.traps.despiteTraps([
      ...this.#doors.map((door) => () => door.close()),
      () => this.dispatcher.pause.close(),
      () => this.node.close(),
      () => this.stopListening(),
      () => Promise.all(this.#unlistened),
    ]);
    return this.#closed;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

/**
 * A connection of the application that embeds the node. After a kernel trap, its commands fail with
 * the trap's error.
 */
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

/** Returns the memory for clients that belongs to no single connection, such as that of cursors. */
function sharedStateBytes({ channels, tracking, keyspaces, store }: Dispatcher): number {
  let bytes = (store.valueFormat as ValueFormat | undefined)?.cursorBytes?.() ?? 0;
  for (const keyspace of keyspaces.all) bytes += keyspace.store?.search?.cursorBytes ?? 0;
  return bytes + channels.bytes + tracking.bytes;
}

/** Returns a required part, or throws if it is missing. */
function needed<T>(part: T | undefined, name: keyof ServedNodeParts): T {
  if (part === undefined) throw new Error(`the node is served without "${name}"`);
  return part;
}

const MEMCACHED_BEHIND =
  "the data of this node is in a memcached server, which runs no Redis commands: use a memcached client";
