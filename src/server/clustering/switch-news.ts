/**
 * Decides which member SENTINEL names as the master, and publishes the messages of a Redis Sentinel
 * when that changes. Some clients, such as Jedis, learn of a failover only from +switch-master.
 * Each member publishes to its own clients.
 */

import type { AgreedDatabases } from "../../engine/group-view.ts";
import type { ClientState } from "../client-state.ts";
import type { ClientRegistry } from "../clients.ts";
import type { Channels } from "../messages/channels.ts";
import type { Subscriber } from "../messages/subscriber.ts";
import type { ClientPorts } from "./client-ports.ts";
import { ringMaster } from "./ring-master.ts";
import { addressFor, type ServingMember, type ServingMembers } from "./serving-members.ts";

export interface SwitchNewsParts {
  readonly serving: ServingMembers;
  readonly ports: ClientPorts;
  readonly channels: Pick<Channels, "deliver">;
  readonly clients: ClientRegistry;
  /** The cluster name. Undefined on a standalone node. */
  readonly name: string | undefined;
}

/** The cluster as a Sentinel sees it. */
export interface Watched {
  readonly master: ServingMember;
  readonly replicas: readonly ServingMember[];
  /** Includes this node. The addresses are those at which the members act as Sentinels. */
  readonly sentinels: readonly ServingMember[];
}

/** The conventional Sentinel master name. */
const DEFAULT_NAME = "mymaster";

/** The maximum number of master names to remember. */
const MAX_NAMES = 64;
/**
 * A leader whose client address is still unknown after this many ticks probably has no client port.
 * The address is then looked up only once per this many ticks.
 */
const ADDRESS_TICKS = 50;
const TEXT = new TextEncoder();

export class SwitchNews {
  readonly #parts: SwitchNewsParts;
  /** The master names that clients have used. Every name refers to this cluster. */
  readonly #names: Set<string>;
  /** The master that this member last reported to clients. */
  #master: ServingMember | undefined;
  /** In a ring, the members that clients could use at the last check. */
  #usable: readonly ServingMember[] = [];
  /** True once a client has asked for the master. Until then, only elections are tracked. */
  #isWatched: boolean;
  /** The ticks since the last election in which the leader's client address was unknown. */
  #ticksWithoutAddress = 0;

  constructor(parts: SwitchNewsParts) {
    this.#parts = parts;
    const { openName } = parts.ports;
    this.#names = new Set(openName ? [openName] : [parts.name ?? DEFAULT_NAME, DEFAULT_NAME]);
    // After a restart of this member, go-redis subscribes again without asking for the master.
    this.#isWatched = openName !== undefined;
  }

  /** Announces the elections of the strict databases from now on. */
  follow({ group }: AgreedDatabases): void {
    group.onLeader(() => {
      this.#ticksWithoutAddress = 0;
      this.#followLeader();
    });
  }

  /** The known master names. Some clients search SENTINEL MASTERS for their own name. */
  get names(): ReadonlySet<string> {
    return this.#names;
  }

  /** True if Sentinel clients may depend on this member. */
  get isWatched(): boolean {
    return this.#isWatched;
  }

  /** Records a master name that a client has used. */
  note(name: string): void {
    const isFixed = this.#parts.ports.openName !== undefined;
    if (!isFixed && this.#names.size < MAX_NAMES) this.#names.add(name);
  }

  /** Describes the cluster to a connection. Returns undefined if the node has no client port. */
  watched(session: ClientState): Watched | undefined {
    const { serving, ports } = this.#parts;
    const all = serving.all(session);
    const master = this.#masterAmong(all, session.isEncrypted);
    if (master === undefined) return undefined;
    const replicas = this.#replicasAmong(all).filter((member) => member !== master);
    if (ports.kindOf(session) !== "sentinel") return { master, replicas, sentinels: all };
    const sentinels = all.flatMap((member) => {
      const port = member.ports.sentinel;
      return port === undefined ? [] : [{ ...member, address: { ...member.address, port } }];
    });
    return { master, replicas, sentinels };
  }

  /**
   * Returns the master that SENTINEL names. During an election this is the previous leader, as in
   * Redis, so the answer never changes without a +switch-master message.
   */
  #masterAmong(all: readonly ServingMember[], isEncrypted: boolean): ServingMember | undefined {
    const { serving } = this.#parts;
    this.#isWatched = true;
    this.tick();
    if (!serving.isLed) return all.find(({ id }) => id === this.#master?.id);
    this.#master ??= serving.master(all);
    const master = this.#master;
    if (master === undefined) return undefined;
    const known = all.find(({ place }) => place === master.place);
    return known ?? { ...master, address: addressFor(master, isEncrypted), isUp: false };
  }

  /** Checks for a change of master. Call this several times a second. */
  tick(): void {
    const { serving } = this.#parts;
    if (serving.isLed) {
      // The client address of a leader can arrive after its election.
      const leader = serving.strict!.group.leader;
      if (this.#isWatched) this.#followLeader();
      else if (leader !== undefined && leader !== this.#master?.place) {
        const ticks = ++this.#ticksWithoutAddress;
        if (ticks < ADDRESS_TICKS || ticks % ADDRESS_TICKS === 0) this.#followLeader();
      }
    } else if (this.#isWatched) this.#followRing();
  }

  #followLeader(): void {
    const { serving } = this.#parts;
    if (!serving.isLed) return;
    const all = serving.all();
    const leader = serving.leaderAmong(all);
    if (leader === undefined) return;
    const before = this.#master;
    this.#master = leader;
    const isSame = before?.isSelf === true ? leader.isSelf : before && at(before) === at(leader);
    if (isSame === false) this.#announce(before!, leader, this.#replicasAmong(all));
  }

  /**
   * In a ring, a client may have got its master from any member. The loss of any member is therefore
   * announced as a switch from that member.
   */
  #followRing(): void {
    const { serving, ports } = this.#parts;
    const isOpen = ports.openName !== undefined;
    const near = serving.cluster();
    const usable = near.filter(({ isUp, isReady }) => (isOpen ? isReady : isUp));
    const before = this.#master;
    const master = ringMaster(near, before, isOpen);
    const gone = this.#usable.find(({ id }) => !usable.some((member) => member.id === id));
    this.#usable = usable;
    this.#master = master;
    const previous = before === undefined || before.id === master?.id ? gone : before;
    if (previous === undefined || master === undefined || previous.id === master.id) return;
    // A member that is cut off must not attract the clients of the others.
    if (usable.length * 2 >= near.length) {
      this.#announce(previous, master, this.#replicasAmong(usable));
    }
  }

  /**
   * Returns the members that can be listed as replicas. Clients may check the ROLE of a replica, so a
   * Sentinel port omits the members of a ring and of other shards.
   */
  #replicasAmong(all: readonly ServingMember[]): readonly ServingMember[] {
    const { serving, ports } = this.#parts;
    if (ports.answerAs !== "sentinel") return all;
    const shard = serving.strict?.shards?.map.own;
    return all.filter(({ place }) => serving.isLed && shard?.members.includes(place) !== false);
  }

  #announce(before: ServingMember, master: ServingMember, all: readonly ServingMember[]): void {
    for (const name of this.#names) {
      this.#publish(
        "+switch-master",
        (isTls) => `${name} ${at(before, isTls)} ${at(master, isTls)}`,
      );
      const asReplica = (member: ServingMember) => (isTls: boolean) => {
        const { host, port } = addressFor(member, isTls);
        return `slave ${host}:${port} ${host} ${port} @ ${name} ${at(master, isTls)}`;
      };
      const replicas = all.filter((member) => member !== master);
      for (const member of replicas) this.#publish("+slave", asReplica(member));
      // node-redis ignores +switch-master, and asks again after +slave or +sdown.
      if (replicas.length === 0) this.#publish("+sdown", asReplica(before));
    }
  }

  #publish(channel: string, textFor: (isTls: boolean) => string): void {
    const { channels, clients, ports } = this.#parts;
    const isPlain = ports.answerAs === "plain";
    if (isPlain && !ports.namesMaster) return;
    const withTls = new Set<Subscriber | undefined>();
    for (const { session } of clients) if (session.isEncrypted) withTls.add(session.subscriber);
    for (const isTls of [false, true]) {
      const text = TEXT.encode(textFor(isTls));
      const receives = (one: Subscriber) =>
        withTls.has(one) === isTls && !(isPlain && hasWildcard(one));
      channels.deliver("channel", TEXT.encode(channel), text, receives);
    }
  }
}

/**
 * On a plain port, an application's `PSUBSCRIBE *` must get only its own messages. Sentinel clients
 * subscribe to the channels by name, or with patterns such as `[-+]sdown`.
 */
const hasWildcard = ({ names }: Subscriber): boolean =>
  [...names.pattern].some((pattern) => pattern.includes("*"));

function at(member: ServingMember, isTls = false): string {
  const { host, port } = addressFor(member, isTls);
  return `${host} ${port}`;
}
