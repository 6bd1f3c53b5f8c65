/**
 * Makes a node a member of a ring, and creates the services that run over the links between
 * members.
 */

import { isAnywhere } from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { PauseDetector } from "../base/pause-detector.ts";
import type { Runtime } from "../base/runtime.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import type { Settings } from "../base/settings/settings.ts";
import { topologyFrom } from "../cluster/membership/from-document.ts";
import type { RelayOptions } from "../cluster/messages/member-streams.ts";
import { MessageLinks } from "../cluster/messages/message-links.ts";
import { hasWitnesses } from "../cluster/peers/boot-clock.ts";
import { groupPlaces, RingGroupLinks } from "../cluster/peers/group-links.ts";
import { GuardedClock, MAX_CLOCK_STEP_MS } from "../cluster/peers/guarded-clock.ts";
import { MapLinks } from "../cluster/peers/map-links.ts";
import type { ClusterOptions } from "../cluster/placement/cluster-options.ts";
import { moveMember, placeName } from "../cluster/placement/member.ts";
import { buildPlacement, type Placement } from "../cluster/placement/placement.ts";
import { buildTopology, type Topology } from "../cluster/placement/topology.ts";
import { operatorAddress } from "../cluster/report/quorums.ts";
import type { RingCodec } from "../codec/ring-codec.ts";
import type { ClusterMap } from "../gossip/cluster-map.ts";
import type { GroupLinks } from "../group/links/links.ts";
import type { GroupPlaces, MemberLabel } from "../group/membership/who.ts";
import type { Capability } from "../link/capability.ts";
import type { LinkCrypto } from "../link/crypto.ts";
import { warnOfKeyLength } from "../link/dnode/peer-security.ts";
import { ChangeRelay } from "../ring/changes/relay.ts";
import { ChangeServer } from "../ring/changes/server.ts";
import type { DynomitePeers } from "../ring/dynomite/dynomite-peers.ts";
import { Ring } from "../ring/ring.ts";
import type { KeyServer, RingParts } from "../ring/ring-parts.ts";
import type { ChangeStreams } from "../store/changes/streams.ts";
import { HeldStream } from "../store/disk/held-stream.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { ContainedStream } from "../store/kernel/contained-stream.ts";
import type { TrapGuard } from "../store/kernel/trap-guard.ts";
import type { Persistence } from "../store/persistence.ts";
import { wrapStreams } from "../transport/forwarding-stream.ts";
import type { Transport } from "../transport/transport.ts";
import { requireMeansToEncrypt } from "./encryption-rule.ts";
import { holdEvictionRule } from "./eviction-rule.ts";
import type { Keeper } from "./open-disk-table.ts";
import { requireTimeToSettle } from "./repair-rule.ts";

/** The dependencies that a runtime provides to a cluster member. */
export interface ClusterParts {
  readonly options: ClusterOptions;
  readonly transport: Transport;
  readonly crypto: LinkCrypto;
  readonly codec: RingCodec;
  /** Support for Dynomite peers. Omitted if the node cannot reach any. */
  readonly dynomite?: DynomitePeers | undefined;
  /** Application-defined capabilities, which links negotiate along with the built-in ones. */
  readonly capabilities?: readonly Capability<unknown>[] | undefined;
  /**
   * The topology that was persisted by the last run or received from a member. If undefined, the
   * topology is built from `options`.
   */
  readonly persisted?: RingParts["persisted"];
  readonly onOldDirectory?: RingParts["onOldDirectory"];
  /** True if the platform never starts a node before it has set the clock. */
  readonly hasManagedClock?: boolean;
}

/** The parts of a node that exist before its store is created. */
export interface NodeConfig {
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: Settings;
}

/** The parts of a node that the ring needs. */
export interface JoiningNode {
  readonly store: EmbeddedStore;
  readonly persistence: Persistence | undefined;
  readonly keeper: Keeper | undefined;
  readonly traps: TrapGuard;
  readonly pauses: PauseDetector;
  /** The backend that stores the keys in proxy mode. */
  readonly server: KeyServer | undefined;
  readonly keptBy: RingParts["keptBy"];
}

/** Returns the factory for `NodeParts.cluster`. */
export const membership =
  (parts: ClusterParts) =>
  (node: NodeConfig): Membership =>
    new Membership(parts, node);

export class Membership {
  /** The node's runtime, with a guarded wall clock that other members can rely on. */
  readonly runtime: Runtime;
  readonly #parts: ClusterParts;
  readonly #node: NodeConfig;
  readonly #clock: GuardedClock;
  readonly #placement: Placement;

  /** Throws SettingError or RingletError if the configuration is invalid for a member. */
  constructor(parts: ClusterParts, node: NodeConfig) {
    const { options, crypto, codec } = parts;
    const { settings, log } = node;
    // Members compare their real clocks. Fake time applies only to stamps and expiry.
    const { application } = node.runtime;
    const runtime = application ? { ...node.runtime, now: application.realNow } : node.runtime;
    requireTimeToSettle(settings);
    const { security, secret = security?.key.secret } = options;
    requireMeansToEncrypt(settings, secret, crypto);
    if (settings.get("linkFraming") === "1" && parts.dynomite === undefined) {
      throw new SettingError(
        "linkFraming",
        "nodes in Workers support only protocol version 2: remove this setting",
      );
    }
    if (security !== undefined) warnOfKeyLength(security, log);
    this.#parts = parts;
    this.#node = { ...node, runtime };
    this.#clock = new GuardedClock(
      () => runtime.now(),
      () => runtime.monotonic(),
      MAX_CLOCK_STEP_MS,
      application?.members?.join(),
    );
    this.runtime = withClock(runtime, this.#clock);
    this.#placement = buildPlacement(topologyOf(parts), codec.hashKey);
    holdEvictionRule(settings, this.#placement.topology);
  }

  /** Records whether this member is running, and therefore relies on the shared fake time. */
  setRunning(isRunning: boolean): void {
    const running = this.runtime.application?.members?.running;
    if (isRunning) running?.add(this);
    else running?.delete(this);
  }

  get topology(): Topology {
    return this.#placement.topology;
  }

  /** True if the node starts with a provisional topology, because its cluster has not formed. */
  get isFounding(): boolean {
    return this.#parts.persisted?.founding !== undefined;
  }

  /** True if the node destroys no expired data until another member has confirmed its clock. */
  get doubtsClock(): boolean {
    return this.#parts.hasManagedClock !== true && hasWitnesses(this.topology);
  }

  /** True if every key on this node also has a replica on another member. */
  get isBackedUp(): boolean {
    const { sets, topology } = this.#placement;
    return sets.every(
      ({ local, remote }) => !local.includes(topology.self) || local.length + remote.length > 1,
    );
  }

  /**
   * Creates the ring. Links get the unguarded wall clock, because they compare it with the clocks
   * of other nodes.
   */
  join({ store, persistence, keeper, traps, pauses, server, keptBy }: JoiningNode): Ring {
    const { options, crypto, codec, transport, capabilities, dynomite } = this.#parts;
    const ring = new Ring({
      ...this.#node,
      clock: this.#clock,
      pauses,
      placement: this.#placement,
      store,
      persistence,
      server,
      keptBy,
      crypto,
      codec,
      disk: keeper?.table,
      transport: wrapStreams(transport, (stream) => {
        const contained = new ContainedStream(stream, traps);
        return keeper === undefined
          ? contained
          : new HeldStream(contained, keeper.table, "at once");
      }),
      listen: options.listen,
      secret: options.secret,
      previousSecret: options.previousSecret,
      security: options.security,
      dynomite,
      dnode: options.version1,
      program: capabilities,
      memory: keeper?.memory,
      persisted: this.#parts.persisted,
      onOldDirectory: this.#parts.onOldDirectory,
    });
    traps.onProgress = ring.longCommands.progress;
    return ring;
  }

  /** Creates the relay that exchanges key changes with other members, for change streams. */
  relayChanges(port: Ring, streams: ChangeStreams): ChangeRelay {
    const { runtime } = this;
    const { settings } = this.#node;
    new ChangeServer({ port, streams, runtime });
    const requestTimeoutMs = () => settings.get("requestTimeoutMs");
    const relay = new ChangeRelay({ port, streams, runtime, requestTimeoutMs });
    port.keeper.onChange(() => relay.rangesChanged());
    return relay;
  }

  /** Creates the links that forward Pub/Sub messages between members. */
  messageLinks(ring: Ring): MessageLinks {
    const { log, settings } = this.#node;
    const maxFrameBytes = () => settings.get("maxFrameBytes");
    const relay: RelayOptions = {
      runId: ring.runId,
      mayBeRunning: (member) => {
        const health = ring.members.of(member).finding?.health;
        return health === "alive" || health === "suspect";
      },
      maxLinkQueueBytes: () => settings.get("maxLinkQueueBytes"),
    };
    const links = new MessageLinks({
      ring,
      runtime: this.runtime,
      log,
      maxFrameBytes,
      // Members that open their links on demand must be able to sleep.
      relay: this.#parts.transport.mayDial === undefined ? relay : undefined,
    });
    ring.flushMessages = () => links.flush();
    return links;
  }

  mapLinks(ring: Ring, map: ClusterMap): MapLinks {
    return new MapLinks({ map, ring, runtime: this.runtime, settings: this.#node.settings });
  }

  /** Returns the links, the member list and the members' labels that Raft groups use. */
  groupLinks(ring: Ring): {
    readonly links: GroupLinks;
    readonly places: () => GroupPlaces;
    readonly labelOf: MemberLabel;
  } {
    const labelOf = (place: string) => {
      const member = ring.topology.members.find((one) => placeName(one) === place);
      if (member === undefined) return place;
      const address = operatorAddress({ ...ring.members.of(member), member });
      return member.isPiloted ? address : `${place} (${address})`;
    };
    const links = new RingGroupLinks(ring, this.#parts.crypto, this.runtime);
    const hasDiskFailure = (place: string) => {
      const peer = ring.peers.find(({ member }) => placeName(member) === place);
      const condition = peer?.session && ring.members.of(peer.member).condition;
      return condition?.hasDiskFailure === true;
    };
    const isDoubted = () => {
      const { refusals, refusalsByPeers } = ring.linkCounters;
      const codes = Object.keys({ ...refusals, ...refusalsByPeers });
      return ring.isFounding || codes.some((code) => code !== "DUPLICATE");
    };
    return { links, places: groupPlaces(ring, hasDiskFailure, isDoubted), labelOf };
  }
}

function topologyOf({ persisted, options }: ClusterParts): Topology {
  if (persisted?.topology === undefined) return buildTopology(options);
  const { document, self } = persisted.topology;
  const topology = topologyFrom(document, self);
  // The node's address may have changed since the topology was persisted.
  const address = options.advertise ?? options.listen;
  if (!isAnywhere(address.host) && address.port !== 0) moveMember(topology.self, address);
  return topology;
}

/** Returns a runtime that reads the wall clock from `clock`. */
function withClock(runtime: Runtime, clock: GuardedClock): Runtime {
  return {
    now: () => clock.now(),
    monotonic: () => runtime.monotonic(),
    randomBytes: (length) => runtime.randomBytes(length),
    after: (delayMs, task) => runtime.after(delayMs, task),
    every: (periodMs, task) => runtime.every(periodMs, task),
    endOfTurn: (task) => runtime.endOfTurn(task),
    ...(runtime.nextTurn && { nextTurn: (task) => runtime.nextTurn!(task) }),
    application: runtime.application,
    heap: () => runtime.heap?.(),
    crc32: runtime.crc32,
    buffers: runtime.buffers,
    advice: runtime.advice,
    invariant: runtime.invariant,
  };
}
