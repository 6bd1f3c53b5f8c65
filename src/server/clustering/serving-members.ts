/**
 * Which members serve clients, where these reach them, and who leads: what CLUSTER, SENTINEL, ROLE and INFO tell. Every member takes every command, so
 * this only has clients come to the best one, and find another one when that is gone.
 */
import { type HostPort, isAnywhere, LOCAL_HOST } from "../../base/host-port.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { AgreedDatabases } from "../../engine/group-view.ts";
import { hostOf } from "../../link/failure.ts";
import { placeName } from "../../ring/placement/member.ts";
import type { MemberView } from "../../ring/report/view.ts";
import type { ClientState } from "../client-state.ts";
import type { ClusterMembers } from "../pushes/members-news.ts";
import { SLOTS } from "./key-slot.ts";

export interface ServingParts {
  readonly runtime: Pick<Runtime, "after">;
  /** Undefined for a node that is alone. */
  readonly members: ClusterMembers | undefined;
  readonly strict: AgreedDatabases | undefined;
  /** Where clients reach this node, as it tells others; undefined: nowhere. */
  readonly clientAddress: () => HostPort | undefined;
  /** Forty hexadecimal digits that name a node that is alone. */
  readonly runId: string;
  /** The setting --cluster-enabled. */
  readonly isEnabled: boolean;
}

export interface ServingMember {
  /** Forty hexadecimal digits; those of a member of a cluster are the same after every restart. */
  readonly id: string;
  /** Where clients connect. */
  readonly address: HostPort;
  /** Where other members connect; 0: nowhere. */
  readonly peerPort: number;
  readonly datacenter: string;
  readonly rack: string;
  /** As groups name it. */
  readonly place: string;
  readonly isSelf: boolean;
  /** Whether clients should use it: this node reaches it, and it is not about to end. */
  readonly isUp: boolean;
  /** Since when, in ms since the epoch. */
  readonly since: number;
}

/** A range of slots, and who serves it: who takes writes comes first. */
export interface Shard {
  readonly from: number;
  readonly to: number;
  readonly members: readonly ServingMember[];
}

/** How long clients that ask who leads wait for an election, in ms: some give up after a second. */
const TIMEOUT_MS = 700;
/** How often it is looked meanwhile. */
const LOOK_MS = 20;
const ID_DIGITS = 40;

export class ServingMembers {
  readonly #parts: ServingParts;

  constructor(parts: ServingParts) {
    this.#parts = parts;
  }

  /** Whether there is anything to choose from: clients of Redis Cluster are told of the members. */
  get isCluster(): boolean {
    return this.#parts.members !== undefined || this.isLed || this.#parts.isEnabled;
  }

  /** Whether one member leads: the database that clients begin with is strict. */
  get isLed(): boolean {
    return this.#parts.strict?.covers(0) === true;
  }

  /** Resolves when clients can be told who leads, or that takes too long; undefined: they can, or there is nothing to wait for. */
  whenLed(): Promise<void> | undefined {
    const { runtime } = this.#parts;
    if (!this.#awaitsLeader) return undefined;
    return new Promise((resolve) => {
      const look = (left: number): void => {
        if (left <= 0 || !this.#awaitsLeader) resolve();
        else runtime.after(LOOK_MS, () => look(left - LOOK_MS));
      };
      look(TIMEOUT_MS);
    });
  }

  get #awaitsLeader(): boolean {
    const { strict } = this.#parts;
    if (!this.isLed || strict?.group.outageReason !== undefined) return false;
    return this.leaderAmong(this.all()) === undefined;
  }

  /** All members whose clients know where to connect, in the order of their indexes. `session`: who asks. */
  all(session?: ClientState): readonly ServingMember[] {
    const { members, clientAddress, runId } = this.#parts;
    const own = clientAddress();
    const local = (session && hostOf(session.facts.localAddress)) || LOCAL_HOST;
    const views = members?.list() ?? [];
    if (views.length !== 0) return views.flatMap((view) => memberOf(view, own, local));
    if (own === undefined) return [];
    return [
      {
        id: runId,
        address: placed(own, local),
        peerPort: 0,
        datacenter: "",
        rack: "",
        place: "",
        isSelf: true,
        isUp: true,
        since: 0,
      },
    ];
  }

  /** Where other members are reached, by the names that groups have for them. */
  peers(): readonly { readonly place: string; readonly address: HostPort }[] {
    const views = this.#parts.members?.list() ?? [];
    return views.map(({ member }) => ({ place: placeName(member), address: member.address }));
  }

  /** Who leads, as far as this node knows, and if clients know where to connect. */
  leaderAmong(all: readonly ServingMember[]): ServingMember | undefined {
    const group = this.#parts.strict?.group;
    if (group?.leader === undefined) return undefined;
    return all.find(({ isSelf, place }) => (group.leads ? isSelf : place === group.leader));
  }

  /** Who takes the writes of a client that wants to know one address: the leader, or this node where all members are equal. */
  master(all: readonly ServingMember[]): ServingMember | undefined {
    return (this.isLed ? this.leaderAmong(all) : undefined) ?? all.find(({ isSelf }) => isSelf);
  }

  /**
   * Returns the members that form one Redis Cluster with this node: all of them in strict databases,
   * and those of this datacenter in a ring, because each datacenter serves all slots.
   */
  cluster(session?: ClientState): readonly ServingMember[] {
    const all = this.all(session);
    if (this.isLed) return all;
    const self = all.find(({ isSelf }) => isSelf);
    return all.filter(({ datacenter }) => datacenter === self?.datacenter);
  }

  /** Returns who serves which slots. `near`: the result of cluster(). */
  shards(near: readonly ServingMember[]): readonly Shard[] {
    const master = this.master(near);
    if (master === undefined) return [];
    if (this.isLed) {
      const replicas = near.filter((member) => member !== master && member.isUp);
      return [{ from: 0, to: SLOTS - 1, members: [master, ...replicas] }];
    }
    // Every member of a ring is a master without replicas, since clients allow one role per node.
    // The slots of a member that is down go to the next member, and all other slots stay in place.
    const startOf = (index: number) => Math.ceil((index * SLOTS) / near.length);
    return near.map((_, index) => {
      const inTurn = [...near.slice(index), ...near.slice(0, index)];
      const first = inTurn.find(({ isUp }) => isUp) ?? master;
      return { from: startOf(index), to: startOf(index + 1) - 1, members: [first] };
    });
  }
}

/** A member as clients find it; none where these do not know where to connect. */
function memberOf(
  { member, state, since, life, clients, hints }: MemberView,
  own: HostPort | undefined,
  local: string,
): readonly ServingMember[] {
  const isSelf = hints === undefined;
  const told = isSelf ? own : clients;
  if (told === undefined) return [];
  const { host, port } = member.address;
  return [
    {
      id: member.id.repeat(Math.ceil(ID_DIGITS / member.id.length)).slice(0, ID_DIGITS),
      address: placed(told, isSelf && isAnywhere(host) ? local : host),

      peerPort: port,
      datacenter: member.datacenter,
      rack: member.rack,
      place: placeName(member),
      isSelf,
      since,
      isUp: (isSelf || state !== "down") && life !== "leaving" && life !== "left",
    },
  ];
}

/** An address with a host that clients can reach: who listens at all addresses is found at `host`. */
const placed = (address: HostPort, host: string): HostPort =>
  isAnywhere(address.host) ? { ...address, host } : address;
