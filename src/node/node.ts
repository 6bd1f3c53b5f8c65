import type { Logger } from "../base/logger.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { SettingValues } from "../base/settings/setting-table.ts";
import { Settings } from "../base/settings/settings.ts";
import type { MemoryShare } from "../base/shared-memory.ts";
import type { EntropyChannel } from "../entropy/channel.ts";
import type { GroupsOfNode, GroupsParts } from "../group/groups.ts";
import type { GroupLinks } from "../group/links.ts";
import { NO_LINKS } from "../group/standalone-links.ts";
import type { GroupPlaces } from "../group/who.ts";
import type { ChangeRelay } from "../ring/changes/relay.ts";
import type { MessageLinks } from "../ring/messages/message-links.ts";
import type { Ring } from "../ring/ring.ts";
import type { Backend } from "../store/backend/backend.ts";
import { ChangeStreams } from "../store/changes/streams.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import { EmbeddedStore } from "../store/embedded-store.ts";
import type { KernelExports } from "../store/kernel/kernel.ts";
import { TrapGuard } from "../store/kernel/trap-guard.ts";
import type { Persistence } from "../store/persistence.ts";
import type { NodeBefore, ServerBehind } from "./backend.ts";
import { requireUseOfCounters } from "./counter-rule.ts";
import type { Membership, NodeConfig } from "./membership.ts";
import { NodeMap, type NodeMapParts } from "./node-map.ts";
import type { Keeping, PersistedStore } from "./open-disk-table.ts";

/**
 * What a runtime gives a node. What not every node has comes as a function that makes it: a runtime that cannot have it does not load its
 * code.
 */
export interface NodeParts {
  readonly runtime: Runtime;
  /** A kernel of its own. */
  readonly kernel: KernelExports;
  readonly log: Logger;
  /** The settings that differ from their defaults. */
  readonly settings: Partial<SettingValues>;
  /** Makes it a member of a cluster, as membership() says; without it the node is alone. */
  readonly cluster?: ((node: NodeConfig) => Membership) | undefined;
  /** Puts the server behind it that keeps the data, as serverBehind() says; without it the node keeps them. */
  readonly backend?:
    | ((node: NodeBefore & { readonly traps: TrapGuard }) => ServerBehind)
    | undefined;
  /** Has it agree with others on collections, as collections() says; without it there are none. */
  readonly groups?: ((parts: Omit<GroupsParts, "kinds">) => GroupsOfNode) | undefined;
  /** Has it take and send snapshots, as entropyChannel() says; without it it does neither. */
  readonly entropy?: ((node: RingletNode) => EntropyChannel) | undefined;
  /** Has it tell the cluster-wide map to programs, as gossipPeers() says; without it it tells it to members only. */
  readonly gossip?: ((node: NodeConfig) => NodeMapParts["peers"]) | undefined;
  /**
   * Where it keeps what is to outlive its process: what the members have said of themselves, and the writes that wait for them; undefined:
   * nowhere.
   */
  readonly persistence?: Persistence | undefined;
  /** Memory that it has together with other nodes. */
  readonly share?: MemoryShare | undefined;
  /** Has it keep its table on a disk, which is its own, as keptOn() says; without it the data is gone with the process. */
  readonly table?: ((node: Keeping) => PersistedStore) | undefined;
}

/** Period of a node's housekeeping (expiry, compaction, limits), in ms. */
export const TICK_MS = 100;

/**
 * One node: its settings, its store, its place in the ring and its housekeeping, without any door to clients. Two nodes in one
 * process share nothing.
 */
export class RingletNode {
  readonly settings: Settings;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  /** The other nodes and what is shared with them; undefined for a node that is alone. */
  readonly ring: Ring | undefined;
  /** The server behind this node with what a ring makes of it; undefined where the node keeps the data. */
  readonly behind: ServerBehind | undefined;
  /** Short facts that all members hold. */
  readonly map: NodeMap;
  /** The links that groups have with the other nodes, and who these are. */
  readonly agreeing: Agreeing;
  /** What is agreed on by consensus; undefined for a node without collections. */
  readonly groups: GroupsOfNode | undefined;
  /** Takes and sends snapshots; undefined where the node does neither. */
  readonly entropy: EntropyChannel | undefined;
  /** What changes in the store, for those who follow it. */
  readonly changes: ChangeStreams;
  /** What brings those of keys that other members of the ring hold; undefined where there are none. */
  readonly changeRelay: ChangeRelay | undefined;
  /** What brings messages to clients of other members; undefined where there are none, or servers behind the nodes do it. */
  readonly messages: MessageLinks | undefined;
  /** What keeps the table on a disk; undefined where nothing does. */
  readonly persisted: PersistedTable | undefined;
  /** Memory that it has together with other nodes; undefined where it has its own. */
  readonly share: MemoryShare | undefined;
  /** Stops the node when one of its kernels traps. */
  readonly traps: TrapGuard;
  readonly #timer: Timer;
  readonly #onTick: (() => void)[] = [];
  /** Until more of what was flushed is freed. */
  #freeing: Timer | undefined;

  /**
   * Throws SettingError where a setting cannot be what it should, RingletError where the cluster's configuration cannot be, or the
   * entropy channel (ENTROPY_NO_KEY, ENTROPY_BAD_SETTING, ENTROPY_BEHIND), or what is on its disk (see restoreTable()).
   */
  constructor(parts: NodeParts) {
    const { log, persistence } = parts;
    const settings = new Settings(parts.settings);
    this.settings = settings;
    this.log = log;
    this.share = parts.share;
    requireUseOfCounters(settings, {
      isMember: parts.cluster !== undefined,
      isBehind: parts.backend !== undefined,
    });
    const traps = new TrapGuard(log);
    this.traps = traps;
    const kernel = traps.watch(parts.kernel);
    const contained = traps.contain(parts.runtime);
    const member = parts.cluster?.({ settings, log, runtime: contained });
    const runtime = member?.runtime ?? contained;
    this.runtime = runtime;
    const secret = parts.runtime.randomBytes(SECRET_BYTES);
    const makeStore = () =>
      new EmbeddedStore(kernel, secret, {
        ceilingBytes: settings.get("ceilingBytes"),
        share: parts.share,
        tombstones: member !== undefined,
      });
    const persisted = parts.table?.({
      runtime,
      log,
      settings,
      member,
      makeStore,
      share: parts.share,
    });
    const { store, keeper } = persisted ?? { store: makeStore(), keeper: undefined };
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
    this.behind = parts.backend?.(node);
    const { backend, redis, memcached } = this.behind ?? {};
    this.ring = member?.join({
      store,
      persistence,
      keeper,
      traps,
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
    this.agreeing = ring === undefined ? ALONE : member!.groupLinks(ring);
    this.groups = parts.groups?.({ runtime, log, settings, persistence, ...this.agreeing });
    if (this.groups !== undefined) ring?.keeper.followers.add(this.groups);
    if (ring !== undefined) this.behind?.join(ring);
    this.entropy = parts.entropy?.(this);
    this.#timer = contained.every(TICK_MS, () => this.#tick());
  }

  /** The server that keeps the data; undefined where the node itself does. */
  get backend(): Backend | undefined {
    return this.behind?.backend;
  }

  /** Gives the store the time, in ms since the epoch, and returns it. */
  updateClock(): number {
    const now = this.runtime.now();
    this.store.setNow(now);
    return now;
  }

  /** Calls `listener` after each round of housekeeping. */
  onTick(listener: () => void): void {
    this.#onTick.push(listener);
  }

  /** Listens for the other nodes and dials them, and dials the server that keeps the data, once. Throws ListenError. */
  async start(): Promise<void> {
    await this.persisted?.begin();
    await this.ring?.start();
    await this.groups?.start();
    await this.behind?.backend.start();
    await this.entropy?.start();
  }

  /** Ends the housekeeping and leaves the other nodes; the data is gone with the node unless a disk has it. */
  async close(): Promise<void> {
    this.#timer.cancel();
    this.#freeing?.cancel();
    await this.traps.despiteTraps([
      () => this.behind?.close(),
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

  #tick(): void {
    this.updateClock();
    this.store.tick(this.settings.get("activeExpiry"));
    if (this.#freeing === undefined) this.#free();
    this.ring?.tick();
    this.map.tick();
    this.behind?.tick();
    for (const listener of this.#onTick) listener();
  }

  /** Frees what was flushed, or is over the limit, a bounded part at a time. */
  #free(): void {
    this.#freeing = undefined;
    if (this.store.free()) {
      this.#freeing = this.runtime.after(FREE_MS, () => this.#free());
    }
  }
}

const STORAGE_KINDS = { embedded: "node", redis: "server", memcached: "memcached" } as const;

interface Agreeing {
  readonly links: GroupLinks;
  readonly places: () => GroupPlaces;
}

const ALONE_PLACES: GroupPlaces = { self: NO_LINKS.self, order: [NO_LINKS.self] };
const ALONE: Agreeing = { links: NO_LINKS, places: () => ALONE_PLACES };

/** Between two steps that free what was flushed, in ms: each takes about one. */
const FREE_MS = 10;
/** Bytes of the secret that the hash of the table works with. */
const SECRET_BYTES = 16;
