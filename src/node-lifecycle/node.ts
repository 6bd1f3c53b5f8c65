// Assembles a node from its store, its ring membership and its optional features, and runs its
// periodic maintenance. This code is independent of the runtime.

import type { Backend } from "../backend/backend.ts";
import type { Logger } from "../base/logger.ts";
import { PauseDetector } from "../base/pause-detector.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import { Settings } from "../base/settings/settings.ts";
import type { MemoryShare } from "../base/shared-memory.ts";
import type { MessageLinks } from "../cluster/messages/message-links.ts";
import type { GroupsOfNode, GroupsParts } from "../group/groups.ts";
import type { GroupLinks } from "../group/links/links.ts";
import { NO_LINKS } from "../group/links/standalone-links.ts";
import type { GroupPlaces, MemberLabel } from "../group/membership/who.ts";
import type { EntropyChannel } from "../native-snapshot/channel.ts";
import type { ChangeRelay } from "../ring/changes/relay.ts";
import type { Ring } from "../ring/ring.ts";
import { ChangeStreams } from "../store/changes/streams.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import { EmbeddedStore } from "../store/embedded-store.ts";
import { IdleWork } from "../store/idle-work.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import { TrapGuard } from "../store/kernel/trap-guard.ts";
import type { Persistence } from "../store/persistence.ts";
import type { ProxyBackend, ProxyNode } from "./backend.ts";
import { requireUseOfCounters } from "./counter-rule.ts";
import { fitDatabases, limitDatabases } from "./database-rule.ts";
import type { Membership, NodeConfig } from "./membership.ts";
import { NodeMap, type NodeMapParts } from "./node-map.ts";
import type { Keeping, PersistedStore } from "./open-disk-table.ts";
import { type IdleMs, TICK_MS, TickTimer } from "./tick-timer.ts";

/**
 * The dependencies that a runtime provides to a node. Optional features are passed as factories, so
 * that a runtime without a feature does not load its code.
 */
export interface NodeParts {
  readonly runtime: Runtime;
  /** A kernel instance for this node's exclusive use. */
  readonly kernel: KernelExports;
  readonly log: Logger;
  /** The settings that differ from their defaults. */
  readonly settings: Partial<SettingValues>;
  /** The values that the cluster supplies for the settings that `settings` omits. */
  readonly defaults?: Partial<SettingValues> | undefined;
  /** Makes the node a cluster member; see membership(). If omitted, the node is standalone. */
  readonly cluster?: ((node: NodeConfig) => Membership) | undefined;
  /** Enables proxy mode; see proxyBackend(). If omitted, the node stores the data itself. */
  readonly backend?:
    | ((node: ProxyNode & { readonly traps: TrapGuard }) => ProxyBackend)
    | undefined;
  /** Enables collections; see collections(). */
  readonly groups?: ((parts: Omit<GroupsParts, "kinds">) => GroupsOfNode) | undefined;
  /** Enables sending and receiving snapshots; see entropyChannel(). */
  readonly entropy?: ((node: RingletNode) => EntropyChannel) | undefined;
  /**
   * Enables sending the cluster-wide map to gossip JSON peers; see gossipPeers(). If omitted, the
   * map is sent only to members.
   */
  readonly gossip?: ((node: NodeConfig) => NodeMapParts["peers"]) | undefined;
  /**
   * Durable storage for metadata, such as the state of members and the writes queued for them. If
   * undefined, the metadata is held in memory only.
   */
  readonly persistence?: Persistence | undefined;
  /** The node's share of a memory budget that it has in common with other nodes. */
  readonly share?: MemoryShare | undefined;
  /**
   * Persists the table on a disk that the node owns; see persistOn(). If omitted, the data is lost
   * when the process exits.
   */
  readonly table?: ((node: Keeping) => PersistedStore) | undefined;
  /**
   * The table of a standalone node, if it has been loaded in advance from a bucket. `kernel` must be
   * the instance that holds it. If `table` is set too, it must return this store.
   */
  readonly loaded?: { readonly store: EmbeddedStore; readonly traps: TrapGuard } | undefined;
}

/**
 * The core of a node: its settings, store, ring membership and periodic maintenance. It has no
 * client listeners. Two nodes in one process share no state.
 */
export class RingletNode {
  readonly settings: Settings;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  /** The ring that this node is a member of. Undefined on a standalone node. */
  readonly ring: Ring | undefined;
  /** The backend and its ring adapters. Undefined unless the node is in proxy mode. */
  readonly proxy: ProxyBackend | undefined;
  /** The cluster-wide map. */
  readonly map: NodeMap;
  /** The links and the member list that Raft groups use. */
  readonly agreeing: Agreeing;
  /** The Raft groups. Undefined if collections are not enabled. */
  readonly groups: GroupsOfNode | undefined;
  /** The channel that sends and receives snapshots. Undefined if snapshots are not enabled. */
  readonly entropy: EntropyChannel | undefined;
  /** The change streams of the store. */
  readonly changes: ChangeStreams;
  /**
   * Receives changes to keys that other members hold. Undefined on a standalone node and in proxy
   * mode.
   */
  readonly changeRelay: ChangeRelay | undefined;
  /**
   * Forwards Pub/Sub messages to other members. Undefined on a standalone node, and in proxy mode,
   * where the backends deliver messages.
   */
  readonly messages: MessageLinks | undefined;
  /** Persists the table to disk. Undefined if the data is in memory only. */
  readonly persisted: PersistedTable | undefined;
  /** The storage for everything except the table. Undefined if the data is in memory only. */
  readonly persistence: Persistence | undefined;
  /** The node's share of a common memory budget. Undefined if the node does not share memory. */
  readonly share: MemoryShare | undefined;
  /** Stops the node when one of its kernels traps. */
  readonly traps: TrapGuard;
  /** Detects the pauses of this process, for all parts that measure the silence of others. */
  readonly pauses = new PauseDetector();
  readonly #member: Membership | undefined;
  readonly #timer: TickTimer;
  /** Undefined if the node never sleeps, because it watches other members or a backend. */
  readonly #idleWork: IdleWork | undefined;
  readonly #onTick: { readonly listener: () => void; readonly idleMs: IdleMs | undefined }[] = [];
  readonly #onWake: (() => void)[] = [];
  /** The timer for the next step of freeing flushed data. */
  #freeing: Timer | undefined;

  /**
   * Throws SettingError for an invalid setting. Throws RingletError for an invalid cluster
   * configuration, an invalid entropy channel (ENTROPY_NO_KEY, ENTROPY_BAD_SETTING,
   * ENTROPY_BEHIND), or unusable data on disk (see restoreTable()).
   */
  constructor(parts: NodeParts, basis: NodeBasis = basisOf(parts)) {
    const { log, persistence, loaded } = parts;
    const { settings, traps, contained, member, runtime, makeStore } = basis;
    this.settings = settings;
    this.log = log;
    this.persistence = persistence;
    this.share = parts.share;
    this.traps = traps;
    this.#member = member;
    this.runtime = runtime;
    const persisted = parts.table?.(basis);
    const { store, keeper } = persisted ?? {
      store: loaded?.store ?? makeStore(),
      keeper: undefined,
    };
    fitDatabases(store, settings);
    this.store = store;
    traps.arm();
    this.updateClock();
    const node = { runtime, log, settings, store, traps, topology: member?.topology };
    this.persisted = keeper?.table;
    const changes = new ChangeStreams({
      store,
      runtime,
      maxBytes: () => settings.get("changesBufferBytes"),
    });
    this.changes = changes;
    this.proxy = parts.backend?.(node);
    const { backend, redis, memcached } = this.proxy ?? {};
    this.ring = member?.join({
      store,
      persistence,
      keeper,
      traps,
      pauses: this.pauses,
      server: redis ?? memcached,
      keptBy: STORAGE_KINDS[backend?.options.kind ?? "embedded"],
    });
    const { ring } = this;
    if (ring !== undefined && backend === undefined) {
      this.changeRelay = member!.relayChanges(ring, changes);
      this.messages = member!.messageLinks(ring);
    }
    this.map = new NodeMap({
      settings,
      topology: member?.topology,
      links: ring && ((map) => member!.mapLinks(ring, map)),
      peers: parts.gossip?.({ runtime, log, settings }),
    });
    this.agreeing = ring === undefined ? STANDALONE : member!.groupLinks(ring);
    this.groups = parts.groups?.({ runtime, log, settings, persistence, ...this.agreeing });
    if (this.groups !== undefined) ring?.keeper.followers.add(this.groups);
    ring?.keeper.ownRecovery.addGroups(() =>
      [...(this.groups?.all ?? [])].map(([name, { own }]) => [`group ${name}`, own]),
    );
    if (ring !== undefined) this.proxy?.join(ring);
    this.entropy = parts.entropy?.(this);
    const maySleep = !store.hasRingKernel && ring === undefined && backend === undefined;
    this.#idleWork = maySleep ? new IdleWork(store, () => this.wake()) : undefined;
    this.#timer = new TickTimer({
      runtime: contained,
      pauses: this.pauses,
      tick: () => this.tick(),
      idleMs: maySleep ? () => this.#idleMs() : undefined,
    });
    for (const name of DEADLINE_SETTINGS) settings.onChange(name, () => this.wake());
  }

  /** Like the constructor, with a table that loads asynchronously in place of `parts.table`. */
  static async open(
    parts: NodeParts,
    openTable: (node: Keeping) => Promise<PersistedStore>,
  ): Promise<RingletNode> {
    const basis = basisOf(parts);
    const persisted = await openTable(basis);
    return new RingletNode({ ...parts, table: () => persisted }, basis);
  }

  /** The backend that holds the data. Undefined unless the node is in proxy mode. */
  get backend(): Backend | undefined {
    return this.proxy?.backend;
  }

  /** Sets the store's clock to the current time, and returns that time in ms since the epoch. */
  updateClock(): number {
    const now = this.runtime.now();
    this.store.setNow(now);
    return now;
  }

  /**
   * Calls `listener` after each round of periodic maintenance. An idle standalone node sleeps for as
   * long as the `idleMs` of all listeners allow. A listener without `idleMs` keeps the node awake.
   */
  onTick(listener: () => void, idleMs?: IdleMs): void {
    this.#onTick.push({ listener, idleMs });
    this.wake();
  }

  /** The number of times that the node has gone to sleep. */
  get sleeps(): number {
    return this.#timer.sleeps;
  }

  /** Calls `listener` when a sleep is interrupted, before the command that has caused this runs. */
  onWake(listener: () => void): void {
    this.#onWake.push(listener);
  }

  /**
   * Resumes periodic maintenance. Commands do this by themselves. Call it after any other event
   * that shortens the `idleMs` of a listener.
   */
  wake(): void {
    if (this.#timer.wake()) for (const listener of this.#onWake) listener();
  }

  /**
   * Starts listening for other members, and connects to them and to the backend. Call it only once.
   * Throws ListenError.
   */
  async start(): Promise<void> {
    this.#member?.setRunning(true);
    await this.persisted?.begin();
    await this.ring?.start();
    await this.groups?.start();
    await this.proxy?.backend.start();
    await this.entropy?.start();
  }

  /**
   * Stops periodic maintenance and disconnects from other members. Data that is not persisted is
   * lost.
   */
  async close(): Promise<void> {
    this.#timer.close();
    this.#member?.setRunning(false);
    this.#freeing?.cancel();
    this.store.search?.close();
    await this.traps.despiteTraps([
      () => this.proxy?.close(),
      () => this.map.close(),
      () => this.changeRelay?.close(),
      () => this.changes.close(),
      () => this.entropy?.close(),
      () => this.groups?.close(),
      () => this.ring?.close(),
      () => this.persisted?.close(),
      () => this.share?.leave(),
    ]);
  }

  /** Runs one round of periodic maintenance. The node does this by itself; see TickTimer. */
  tick(): void {
    this.pauses.tick(this.runtime.monotonic());
    const expiring = this.settings.get("activeExpiry");
    if (this.#idleWork !== undefined) this.#idleWork.tick(this.runtime.now(), expiring);
    else {
      this.updateClock();
      this.store.tick(expiring);
    }
    if (this.#freeing === undefined) this.#free();
    this.ring?.tick();
    this.messages?.tick();
    this.map.tick();
    this.proxy?.tick();
    for (const { listener } of this.#onTick) listener();
  }

  #idleMs(): number {
    let ms = this.#freeing === undefined ? Number.POSITIVE_INFINITY : 0;
    ms = Math.min(ms, this.store.search?.idleMs() ?? ms);
    for (const { idleMs } of this.#onTick) ms = Math.min(ms, idleMs?.() ?? 0);
    if (ms <= TICK_MS) return ms;
    return Math.min(ms, this.#idleWork!.idleMs(this.settings.get("activeExpiry")));
  }

  /**
   * Frees a bounded amount of flushed or over-limit data, and schedules the next step if more
   * remains.
   */
  #free(): void {
    this.#freeing = undefined;
    if (this.store.free()) {
      this.#freeing = this.runtime.after(FREE_MS, () => this.#free());
    }
  }
}

/** The parts of a node that exist before its table is loaded. */
interface NodeBasis extends Keeping {
  readonly member: Membership | undefined;
  readonly traps: TrapGuard;
  /** The runtime without a member's guarded clock. */
  readonly contained: Runtime;
}

function basisOf(parts: NodeParts): NodeBasis {
  const { log, loaded, share } = parts;
  const settings = new Settings(parts.settings, parts.defaults, parts.runtime.advice);
  const mode = { isMember: parts.cluster !== undefined, hasBackend: parts.backend !== undefined };
  requireUseOfCounters(settings, mode);
  limitDatabases(settings, mode, log);
  const traps = loaded?.traps ?? new TrapGuard(log);
  const kernel = traps.watch(parts.kernel);
  const contained = traps.contain(parts.runtime);
  const member = parts.cluster?.({ settings, log, runtime: contained });
  const runtime = member?.runtime ?? contained;
  const secret = parts.runtime.randomBytes(SECRET_BYTES);
  const makeStore = () => {
    const store = new EmbeddedStore(kernel, secret, {
      buffers: runtime.buffers,
      ceilingBytes: settings.get("ceilingBytes"),
      share,
      advice: runtime.advice,
      tombstones: member !== undefined,
    });
    // Keys that are loaded from disk already need the access counter of an LFU policy.
    store.trackAccessesFor(settings.get("maxMemoryPolicy"));
    if (member?.doubtsClock) store.suspendExpiry(true);
    return store;
  };
  return { settings, log, share, traps, contained, member, runtime, makeStore };
}

/** The settings that can bring a deadline forward when they change without a command. */
const DEADLINE_SETTINGS = ["activeExpiry", "idleTimeoutSeconds"] as const;

const STORAGE_KINDS = { embedded: "node", redis: "server", memcached: "memcached" } as const;

interface Agreeing {
  readonly links: GroupLinks;
  readonly places: () => GroupPlaces;
  readonly labelOf?: MemberLabel;
}

const STANDALONE_PLACES: GroupPlaces = { self: NO_LINKS.self, order: [NO_LINKS.self] };
const STANDALONE: Agreeing = { links: NO_LINKS, places: () => STANDALONE_PLACES };

/** The interval between steps that free flushed data, in ms. Each step takes about 1 ms. */
const FREE_MS = 10;
/** The length of the secret that keys the table's hash function. */
const SECRET_BYTES = 16;
