/** What makes a node a member of a ring. */
import { isAnywhere } from "../base/host-port.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import { SettingError } from "../base/settings/setting-error.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { RingCodec } from "../codec/ring-codec.ts";
import type { GroupLinks } from "../group/links.ts";
import type { GroupPlaces } from "../group/who.ts";
import type { Capability } from "../link/capability.ts";
import type { LinkCrypto } from "../link/crypto.ts";
import { warnOfKeyLength } from "../link/dnode/peer-security.ts";
import type { ClusterMap } from "../members/cluster-map.ts";
import { ChangeRelay } from "../ring/changes/relay.ts";
import { ChangeServer } from "../ring/changes/server.ts";
import type { DynomitePeers } from "../ring/dynomite/dynomite-peers.ts";
import { topologyFrom } from "../ring/membership/from-document.ts";
import { MessageLinks } from "../ring/messages/message-links.ts";
import { groupPlaces, RingGroupLinks } from "../ring/peers/group-links.ts";
import { GuardedClock } from "../ring/peers/guarded-clock.ts";
import { MapLinks } from "../ring/peers/map-links.ts";
import type { ClusterOptions } from "../ring/placement/cluster-options.ts";
import { moveMember } from "../ring/placement/member.ts";
import { buildPlacement, type Placement } from "../ring/placement/placement.ts";
import { buildTopology, type Topology } from "../ring/placement/topology.ts";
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

/** What a runtime gives a node that is a member of a cluster. */
export interface ClusterParts {
  readonly options: ClusterOptions;
  readonly transport: Transport;
  readonly crypto: LinkCrypto;
  readonly codec: RingCodec;
  /** Speaks with Dynomite nodes; left out: there are none that this node reaches. */
  readonly dynomite?: DynomitePeers | undefined;
  /** What the program can do besides, and links agree on, too. */
  readonly capabilities?: readonly Capability<unknown>[] | undefined;
  /** Who the members are as the last process knew it, or a member has told; undefined: those in `options`. */
  readonly persisted?: RingParts["persisted"];
}

/** The node before it has anything but its settings. */
export interface NodeConfig {
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly settings: Settings;
}

/** The node that joins. */
export interface JoiningNode {
  readonly store: EmbeddedStore;
  readonly persistence: Persistence | undefined;
  readonly keeper: Keeper | undefined;
  readonly traps: TrapGuard;
  /** The server that keeps the keys. */
  readonly server: KeyServer | undefined;
  readonly keptBy: RingParts["keptBy"];
}

/** Makes a node a member: see `NodeParts`. */
export const membership =
  (parts: ClusterParts) =>
  (node: NodeConfig): Membership =>
    new Membership(parts, node);

export class Membership {
  /** The node's, with a wall clock that the others can rely on. */
  readonly runtime: Runtime;
  readonly #parts: ClusterParts;
  readonly #node: NodeConfig;
  readonly #clock: GuardedClock;
  readonly #placement: Placement;

  /** Throws SettingError and RingletError where the node cannot be a member. */
  constructor(parts: ClusterParts, node: NodeConfig) {
    const { options, crypto, codec } = parts;
    const { settings, runtime, log } = node;
    holdEvictionRule(settings);
    requireTimeToSettle(settings);
    const { security, secret = security?.key.secret } = options;
    requireMeansToEncrypt(settings, secret, crypto);
    if (settings.get("linkFraming") === "1" && parts.dynomite === undefined) {
      throw new SettingError("linkFraming", "nodes in Workers speak version 2 only: leave it out");
    }
    if (security !== undefined) warnOfKeyLength(security, log);
    this.#parts = parts;
    this.#node = node;
    this.#clock = new GuardedClock(
      () => runtime.now(),
      () => runtime.monotonic(),
    );
    this.runtime = withClock(runtime, this.#clock);
    this.#placement = buildPlacement(topologyOf(parts), codec.hashKey);
  }

  get topology(): Topology {
    return this.#placement.topology;
  }

  /** Whether each key that this node holds is held by another member, too. */
  get isBackedUp(): boolean {
    const { sets, topology } = this.#placement;
    return sets.every(
      ({ local, remote }) => !local.includes(topology.self) || local.length + remote.length > 1,
    );
  }

  /** Links get the wall clock as it is, which they compare with those of other nodes. */
  join({ store, persistence, keeper, traps, server, keptBy }: JoiningNode): Ring {
    const { options, crypto, codec, transport, capabilities, dynomite } = this.#parts;
    return new Ring({
      ...this.#node,
      clock: this.#clock,
      placement: this.#placement,
      store,
      persistence,
      server,
      keptBy,
      crypto,
      codec,
      transport: wrapStreams(transport, (stream) => {
        const contained = new ContainedStream(stream, traps);
        return keeper === undefined
          ? contained
          : new HeldStream(contained, keeper.table, "at once");
      }),
      listen: options.listen,
      secret: options.secret,
      security: options.security,
      dynomite,
      dnode: options.version1,
      program: capabilities,
      memory: keeper?.memory,
      persisted: this.#parts.persisted,
    });
  }

  /** Brings changes of keys that other members hold, and tells them of those here. */
  relayChanges(port: Ring, streams: ChangeStreams): ChangeRelay {
    const { runtime } = this;
    const { settings } = this.#node;
    new ChangeServer({ port, streams, runtime });
    const requestTimeoutMs = () => settings.get("requestTimeoutMs");
    const relay = new ChangeRelay({ port, streams, runtime, requestTimeoutMs });
    port.keeper.onChange(() => relay.rangesChanged());
    return relay;
  }

  /** Brings messages to the clients of other members, and theirs to those here. */
  messageLinks(ring: Ring): MessageLinks {
    const { log, settings } = this.#node;
    const maxFrameBytes = () => settings.get("maxFrameBytes");
    return new MessageLinks({ ring, runtime: this.runtime, log, maxFrameBytes });
  }

  mapLinks(ring: Ring, map: ClusterMap): MapLinks {
    return new MapLinks({ map, ring, runtime: this.runtime, settings: this.#node.settings });
  }

  /** The links of groups, and the members as groups see them. */
  groupLinks(ring: Ring): { readonly links: GroupLinks; readonly places: () => GroupPlaces } {
    return { links: new RingGroupLinks(ring, this.#parts.crypto), places: groupPlaces(ring) };
  }
}

function topologyOf({ persisted, options }: ClusterParts): Topology {
  if (persisted?.topology === undefined) return buildTopology(options);
  const { document, self } = persisted.topology;
  const topology = topologyFrom(document, self);
  // It may be another one than when it was last a member.
  const address = options.advertise ?? options.listen;
  if (!isAnywhere(address.host) && address.port !== 0) moveMember(topology.self, address);
  return topology;
}

/** A runtime whose wall clock is the guarded one. */
function withClock(runtime: Runtime, clock: GuardedClock): Runtime {
  return {
    now: () => clock.now(),
    monotonic: () => runtime.monotonic(),
    randomBytes: (length) => runtime.randomBytes(length),
    after: (delayMs, task) => runtime.after(delayMs, task),
    every: (periodMs, task) => runtime.every(periodMs, task),
    endOfTurn: (task) => runtime.endOfTurn(task),
    ...(runtime.nextTurn && { nextTurn: (task) => runtime.nextTurn!(task) }),
  };
}
