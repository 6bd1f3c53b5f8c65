/**
 * Tracks which members serve clients, their client addresses, and the leader. CLUSTER, SENTINEL,
 * ROLE and INFO report this information. Every member accepts every command, so it only helps
 * clients to pick the best member and to fail over.
 */
import { type HostPort, isAnywhere, isLoopback, LOCAL_HOST } from "../../base/host-port.ts";
import { SLOTS } from "../../base/key-slot.ts";
import type { Runtime } from "../../base/runtime.ts";
import { placeName } from "../../cluster/placement/member.ts";
import type { MemberView } from "../../cluster/report/view.ts";
import type { AgreedDatabases } from "../../engine/group-view.ts";
import { hostOf } from "../../link/failure.ts";
import type { Shards } from "../../strict/shards/shards.ts";
import type { ClientState } from "../client-state.ts";
import type { ClusterMembers } from "../pushes/members-news.ts";

export interface ServedDatabases extends AgreedDatabases {
  readonly shards?: Shards | undefined;
}

export interface ServingParts {
  readonly runtime: Pick<Runtime, "after">;
  /** Undefined on a standalone node. */
  readonly members: ClusterMembers | undefined;
  /** Returns the client address that the node advertises, if it has one. */
  readonly clientAddress: () => HostPort | undefined;
  /** The ID of a standalone node: 40 hexadecimal digits. */
  readonly runId: string;
  /** The setting --cluster-enabled. */
  readonly isEnabled: boolean;
}

export interface ServingMember {
  /** 40 hexadecimal digits. The ID of a cluster member is stable across restarts. */
  readonly id: string;
  /** The address for the requesting client. */
  readonly address: HostPort;
  /**
   * The ports for clients without and with TLS, which are equal if the member has only one, and the
   * Sentinel port if it has one.
   */
  readonly ports: {
    readonly plain: number;
    readonly tls: number;
    readonly sentinel?: number | undefined;
  };
  /** The port for other members, or 0 if there is none. */
  readonly peerPort: number;
  readonly datacenter: string;
  readonly rack: string;
  /** The member's name in Raft groups. */
  readonly place: string;
  readonly isSelf: boolean;
  /** True if clients should use the member: it is reachable from this node and is not leaving. */
  readonly isUp: boolean;
  /** True if the member is up, has finished starting, answers, and is not `isUnready`. */
  readonly isReady: boolean;
  /** True if the member has published that a health rule keeps it from being ready. */
  readonly isUnready?: boolean;
  /** The time of the member's last state change, in ms since the epoch. */
  readonly since: number;
}

/** A range of slots and the members that serve it. The first member is the master. */
export interface Shard {
  readonly from: number;
  readonly to: number;
  readonly members: readonly ServingMember[];
}

/**
 * How long a request for the leader waits for an election, in ms. Some clients time out after one
 * second.
 */
const TIMEOUT_MS = 700;
/** The polling interval during that wait, in ms. */
const POLL_MS = 20;
const ID_DIGITS = 40;

export class ServingMembers {
  strict: ServedDatabases | undefined;
  /** The TLS port that this node advertises, if it also has a plain port. */
  tlsPort: number | undefined;
  /** The Sentinel port that this node advertises, if it has one. */
  sentinelPort: number | undefined;
  readonly #parts: ServingParts;

  constructor(parts: ServingParts) {
    this.#parts = parts;
  }

  /** True if the node answers CLUSTER commands. */
  get isCluster(): boolean {
    return this.#parts.members !== undefined || this.isLed || this.#parts.isEnabled;
  }

  /** True if the masters are Raft leaders, because database 0 is strict. */
  get isLed(): boolean {
    return this.strict?.covers(0) === true;
  }

  /**
   * Returns a promise that resolves when a leader is known, or after a timeout. Returns undefined
   * if a leader is already known or waiting would not help.
   */
  whenLed(): Promise<void> | undefined {
    const { runtime } = this.#parts;
    if (!this.#awaitsLeader) return undefined;
    return new Promise((resolve) => {
      const look = (left: number): void => {
        if (left <= 0 || !this.#awaitsLeader) resolve();
        else runtime.after(POLL_MS, () => look(left - POLL_MS));
      };
      look(TIMEOUT_MS);
    });
  }

  get #awaitsLeader(): boolean {
    const { strict } = this;
    if (strict?.shards !== undefined) return strict.shards.view.isElecting(this.all());
    if (!this.isLed || strict?.group.outageReason !== undefined) return false;
    return this.leaderAmong(this.all()) === undefined;
  }

  /**
   * Returns all members with a known client address, in index order. `session` is the requesting
   * client.
   */
  all(session?: ClientState): readonly ServingMember[] {
    const all = this.#all((session && hostOf(session.facts.localAddress)) || LOCAL_HOST);
    if (!session?.isEncrypted) return all;
    return all.map((member) => ({ ...member, address: addressFor(member, true) }));
  }

  /** `local` is the host at which the client has reached this node. */
  #all(local: string): readonly ServingMember[] {
    const { members, clientAddress, runId } = this.#parts;
    const own = clientAddress();
    const views = members?.list() ?? [];
    if (views.length !== 0) return views.flatMap((view) => memberOf(view, own, this, local));
    if (own === undefined) return [];
    return [
      {
        id: runId,
        address: placed(own, local),
        ports: { plain: own.port, tls: this.tlsPort ?? own.port, sentinel: this.sentinelPort },
        peerPort: 0,
        datacenter: "",
        rack: "",
        place: "",
        isSelf: true,
        isUp: true,
        isReady: true,
        since: 0,
      },
    ];
  }

  /** Returns the peer address of each member, together with its name in Raft groups. */
  peers(): readonly { readonly place: string; readonly address: HostPort }[] {
    const views = this.#parts.members?.list() ?? [];
    return views.map(({ member }) => ({ place: placeName(member), address: member.address }));
  }

  /** Returns the leader, if this node knows it and its client address. */
  leaderAmong(all: readonly ServingMember[]): ServingMember | undefined {
    const group = this.strict?.group;
    if (group?.leader === undefined) return undefined;
    return all.find(({ isSelf, place }) => (group.leads ? isSelf : place === group.leader));
  }

  /**
   * Returns the member that a single-address client should write to: the leader, or this node if
   * there is none.
   */
  master(all: readonly ServingMember[]): ServingMember | undefined {
    return (this.isLed ? this.leaderAmong(all) : undefined) ?? all.find(({ isSelf }) => isSelf);
  }

  /**
   * Returns the members that form one Redis Cluster with this node: all of them in strict
   * databases, and those of this datacenter in a ring, because each datacenter serves all slots.
   */
  cluster(session?: ClientState): readonly ServingMember[] {
    const all = this.all(session);
    if (this.isLed) return all;
    const self = all.find(({ isSelf }) => isSelf);
    return all.filter(({ datacenter }) => datacenter === self?.datacenter);
  }

  /** Returns the master that a member replicates, or the member itself if it is a master. */
  masterOf(member: ServingMember, all: readonly ServingMember[]): ServingMember {
    const view = this.strict?.shards?.view;
    if (view !== undefined) return view.masterOf(member, all);
    return (this.isLed ? this.master(all) : undefined) ?? member;
  }

  /** Returns the Raft term of a member's group, as far as this node knows it. 0 in a ring. */
  epochOf(member: ServingMember): number {
    return this.strict?.shards?.view.termOf(member) ?? this.strict?.group.status?.term ?? 0;
  }

  /** Assigns the slots to members. `near` is the result of cluster(). */
  shards(near: readonly ServingMember[]): readonly Shard[] {
    if (this.strict?.shards !== undefined) return this.strict.shards.view.ranges(near);
    const master = this.master(near);
    if (master === undefined) return [];
    if (this.isLed) {
      const replicas = near.filter((member) => member !== master && member.isUp);
      return [{ from: 0, to: SLOTS - 1, members: [master, ...replicas] }];
    }
    // Every member of a ring is a master without replicas, since clients allow one role per node.
    const ranges = this.#parts.members?.ring?.placement.slotRanges ?? [];
    if (ranges.length !== 0) {
      const serving = new Map(near.flatMap((one) => (one.isUp ? [[one.place, one]] : [])));
      return ranges.map(({ from, to, replicas }) => {
        const [first] = replicas.flatMap((replica) => serving.get(placeName(replica)) ?? []);
        // If all replicas are down, the first member that is up reports the error.
        return { from, to, members: [first ?? near.find(({ isUp }) => isUp) ?? master] };
      });
    }
    // The slots of a member that is down go to the next member, and all other slots stay in place.
    const startOf = (index: number) => Math.ceil((index * SLOTS) / near.length);
    return near.map((_, index) => {
      const inTurn = [...near.slice(index), ...near.slice(0, index)];
      const first = inTurn.find(({ isUp }) => isUp) ?? master;
      return { from: startOf(index), to: startOf(index + 1) - 1, members: [first] };
    });
  }
}

/**
 * Converts a member to its client-facing form. Returns an empty list if its client address is
 * unknown.
 */
function memberOf(
  {
    member,
    state,
    since,
    life,
    finding,
    clients,
    clientsTlsPort,
    sentinelPort,
    hints,
    condition,
  }: MemberView,
  own: HostPort | undefined,
  ownPorts: Pick<ServingMembers, "tlsPort" | "sentinelPort">,
  local: string,
): readonly ServingMember[] {
  const isSelf = hints === undefined;
  const advertised = isSelf ? own : clients;
  if (advertised === undefined) return [];
  const { host, port } = member.address;
  // A member with a loopback address for peers runs on this machine.
  const isHere = (isSelf && isAnywhere(host)) || (isLoopback(host) && !isLoopback(local));
  const isUp = (isSelf || state !== "down") && life !== "leaving" && life !== "left";
  const isUnready = condition?.hasSteppedAside === true;
  const isSilent = finding?.health === "suspect" || finding?.health === "dead";
  return [
    {
      id: member.id.repeat(Math.ceil(ID_DIGITS / member.id.length)).slice(0, ID_DIGITS),
      address: placed(advertised, isHere ? local : host),
      ports: {
        plain: advertised.port,
        tls: (isSelf ? ownPorts.tlsPort : clientsTlsPort) ?? advertised.port,
        sentinel: isSelf ? ownPorts.sentinelPort : sentinelPort,
      },
      peerPort: port,
      datacenter: member.datacenter,
      rack: member.rack,
      place: placeName(member),
      isSelf,
      since,
      isUp,
      isReady: isUp && life !== "joining" && state !== "fenced" && !isSilent && !isUnready,
      isUnready,
    },
  ];
}

/** Returns the address of a member for a client with or without TLS. */
export const addressFor = ({ address, ports }: ServingMember, isEncrypted = false): HostPort => ({
  host: address.host,
  port: isEncrypted ? ports.tls : ports.plain,
});

/** Replaces a wildcard listen address with `host`, so that clients can connect to it. */
const placed = (address: HostPort, host: string): HostPort =>
  isAnywhere(address.host) ? { ...address, host } : address;
