/** Generates and performs membership changes while clients send requests and faults occur. */
import { RingletError } from "../../base/errors.ts";
import type { TopologyKeeper } from "../../cluster/membership/keeper.ts";
import type { MemberRequests } from "../../cluster/membership/member-requests.ts";
import { type NodePlace, PEER_PORT, type SimCluster, type SimNode } from "../cluster.ts";
import type { Random } from "../random.ts";

export interface MemberChange {
  /** Time since the clients started, in ms. */
  readonly atMs: number;
  /**
   * The type of change:
   * - join: a new node asks to join.
   * - leave: a member hands over its data and leaves.
   * - remove: a member dies, and the other members remove it.
   * - replace: `place` takes over from `instead`.
   * - cancel: the change in progress is cancelled, if that is still possible.
   */
  readonly kind: "join" | "leave" | "remove" | "replace" | "cancel";
  readonly place: NodePlace;
  readonly instead?: NodePlace;
  /**
   * The rack or datacenter that disappears with this member, taking a full copy of the data with
   * it.
   */
  readonly copy?: string;
  /**
   * If true, the removed member keeps running. Other members cannot reach it until it has been
   * removed, but its clients always can.
   */
  readonly runsOn?: boolean;
}

/** Interval between progress checks of a change, in ms. */
const LOOK_MS = 100;

/** Returns the hosts that the changes remove from the cluster. */
export const leavingIn = (changes: readonly MemberChange[]): readonly string[] =>
  changes.flatMap(({ kind, place, instead }) =>
    kind === "replace" ? instead!.host : kind === "leave" || kind === "remove" ? place.host : [],
  );

/** Returns the position of a new member in the same rack as `place`. */
export const newMemberAt = (place: NodePlace, net: number): NodePlace => ({
  ...place,
  tokens: "",
  host: place.host.replace(/^10\.\d+/, `10.${net}`),
});

/** Generates the removal of one running member. Its rack must have other members. */
export function drawRemovals(random: Random, places: readonly NodePlace[]): MemberChange[] {
  const [place] = random.shuffled(places);
  return [{ atMs: 300, kind: "remove", place: place!, runsOn: true }];
}

/**
 * Generates changes in which a new member joins some of the racks, and the original members leave
 * some of those racks, in any way and any order. If `isPlain` is true, there are only joins and
 * graceful leaves.
 */
export function drawChanges(
  random: Random,
  places: readonly NodePlace[],
  durationMs: number,
  isPlain: boolean,
): MemberChange[] {
  const mates = (place: NodePlace) =>
    places.filter(({ datacenter, rack }) => datacenter === place.datacenter && rack === place.rack);
  const firsts = places.filter((place) => mates(place)[0] === place);
  const at = () => random.between(0, durationMs * 0.7);
  const joining = random.shuffled(firsts).slice(0, 1 + random.below(firsts.length));
  const joins = joining.map((place): MemberChange => {
    return { atMs: at(), kind: "join", place: newMemberAt(place, 2) };
  });
  // Clients need some members that stay.
  const leaving = joining.slice(0, Math.min(joining.length, places.length - 2));
  // Let at most one member die, because another failure could lose the quorum.
  let mayDie = places.length > 2;
  const leaves = leaving
    .filter(() => random.chance(0.6))
    .map((place): MemberChange => {
      if (isPlain) return { atMs: at(), kind: "leave", place };
      const how = random.pick(["leave", "leave", "remove", "replace"] as const);
      if (how === "replace") {
        return { atMs: at(), kind: how, place: newMemberAt(place, 3), instead: place };
      }
      const dies = how === "remove" && mayDie;
      if (dies) mayDie = false;
      return { atMs: at(), kind: dies ? "remove" : "leave", place };
    });
  const byTime = (one: MemberChange, other: MemberChange) => one.atMs - other.atMs;
  if (isPlain) return [...joins, ...leaves].sort(byTime);
  const others: MemberChange[] = [];
  const [one] = firsts;
  const stays = random.chance(0.5);
  if (random.chance(0.2)) {
    const place = { ...newMemberAt(one!, 4), rack: "new" };
    const copy = `${place.datacenter}/new`;
    others.push({ atMs: at(), kind: "join", place });
    if (!stays) others.push({ atMs: durationMs * 0.7, kind: "leave", place, copy });
  }
  if (random.chance(0.1)) {
    const place = { ...newMemberAt(one!, 5), datacenter: "new" };
    others.push({ atMs: at(), kind: "join", place });
    if (!stays) others.push({ atMs: durationMs * 0.7, kind: "leave", place, copy: "new" });
  }
  if (random.chance(0.3)) others.push({ atMs: at(), kind: "cancel", place: one! });
  return [...joins, ...leaves, ...others].sort(byTime);
}

/** The situation counted when each type of change completes. */
const DONE = {
  join: "a member joined",
  leave: "a member left",
  remove: "a dead member was taken out",
  replace: "a member was replaced",
  cancel: "a change of the members was called off",
} as const;

export class MemberChanges {
  readonly #cluster: SimCluster;
  readonly #changes: readonly MemberChange[];
  readonly #pending: Set<MemberChange>;
  readonly #random: Random;
  /** Maps each isolated member to the hosts that it is cut off from. */
  readonly #apart = new Map<SimNode, readonly string[]>();
  /** Leaving members that have started to drain their clients. */
  readonly #going = new WeakSet<TopologyKeeper>();

  constructor(cluster: SimCluster, changes: readonly MemberChange[]) {
    this.#cluster = cluster;
    this.#changes = changes;
    this.#pending = new Set(changes);
    this.#random = cluster.world.random.fork("operators");
  }

  begin(): void {
    const { world } = this.#cluster;
    for (const change of this.#changes) {
      const { atMs, kind, place } = change;
      world.schedule(atMs, `${kind} ${place.host}`, () => {
        if (kind === "join") this.#cluster.join(place);
        this.#look(change);
      });
    }
  }

  /** True once all changes have completed. */
  get areOver(): boolean {
    return this.#pending.size === 0 && this.#cluster.document?.change === undefined;
  }

  get pending(): string {
    const { document } = this.#cluster;
    const all = [...this.#pending].map(({ kind, place }) => `${kind} ${place.host}`);
    return `${all.join(", ")}; ${JSON.stringify(document?.change)}`;
  }

  /** Advances a change, and reschedules itself until the change has completed. */
  #look(change: MemberChange): void {
    const { world } = this.#cluster;
    if (this.#isOver(change)) {
      this.#pending.delete(change);
      world.sometimes.hit(DONE[change.kind]);
      return;
    }
    world.schedule(LOOK_MS, `look at ${change.kind}`, () => this.#look(change));
  }

  #isOver({ kind, place, instead, copy, runsOn }: MemberChange): boolean {
    switch (kind) {
      case "join":
        return this.#hasJoined(place);
      case "replace":
        return this.#isReplaced(place, instead!);
      case "cancel":
        if (this.#cluster.document?.change !== undefined)
          this.#sendRequest((memberRequests) => memberRequests.cancel());
        return true;
      case "remove":
        // The last member of a rack can only be replaced, not removed.
        if (!this.#isMate(place) || !this.#canLose(place)) return false;
        if (runsOn === true) this.#setApart(this.#node(place));
        else this.#node(place)?.die();
        return this.#hasLeft(place, kind);
      case "leave": {
        const comes = [...this.#pending].some(
          (other) => other.kind === "join" && other.place.host === place.host,
        );
        return !comes && this.#hasLeft(place, kind, copy);
      }
    }
  }

  #hasJoined({ host }: NodePlace): boolean {
    const { document } = this.#cluster;
    const member = document?.members.find(({ address }) => address.host === host);
    const node = this.#cluster.nodes.find((one) => one.host === host);
    // The node's join was cancelled. Restart its process so that it asks again.
    const isOut = document !== undefined && member === undefined;
    if (isOut && node?.isRunning === true && node.served?.node.ring !== undefined) {
      node.empty();
      node.start();
    }
    return member !== undefined && !document!.change?.comes.includes(member.index);
  }

  #isReplaced(place: NodePlace, instead: NodePlace): boolean {
    const { document } = this.#cluster;
    const isMember = document?.members.some(({ address }) => address.host === place.host) === true;
    if (this.#node(place) === undefined) {
      if (isMember) this.#cluster.join(place);
      else if (document?.change === undefined) {
        const address = { host: place.host, port: PEER_PORT };
        const adds = [{ address, instead: `${instead.host}:${PEER_PORT}` }];
        this.#sendRequest((memberRequests) => memberRequests.change({ adds, removes: [] }));
      }
      return false;
    }
    if (!isMember) {
      // The replacement was cancelled.
      this.#cluster.letGo(this.#node(place)!);
      return false;
    }
    const hasJoined = this.#hasJoined(place);
    // The replacement was cancelled, and the new process then joined on its own. Both nodes are now
    // members, so the operator removes the old one.
    const isBeside = hasJoined && document?.change === undefined;
    const how = this.#node(instead)?.isDead === true ? "remove" : "leave";
    return this.#hasLeft(instead, isBeside ? how : undefined) && hasJoined;
  }

  #hasLeft(place: NodePlace, action: "leave" | "remove" | undefined, copy?: string): boolean {
    const { document } = this.#cluster;
    const node = this.#node(place);
    if (node === undefined || document === undefined) return node === undefined;
    const member = document.members.find(({ address }) => address.host === place.host);
    const { change } = document;
    const goes = member !== undefined && change?.goes.includes(member.index) === true;
    if (member === undefined) {
      if (this.#apart.has(node)) this.#letBack(node);
      else this.#cluster.letGo(node);
      return true;
    }
    const keeper = node.served?.node.ring?.keeper;
    const letsGo = goes && change?.step === "settling" && !this.#apart.has(node);
    if (letsGo && keeper !== undefined && !this.#going.has(keeper)) {
      this.#going.add(keeper);
      void keeper.letGo().then(() => this.#cluster.letGo(node));
    }
    if (change === undefined && action !== undefined) {
      // With two replicas, the survivor is not a majority, although it has every acknowledged
      // write.
      const isOneOfTwo = action === "remove" && this.#replicasIn(place) < 3;
      const accepts = {
        ...(copy !== undefined && { copies: [copy] }),
        ...(isOneOfTwo && { writes: [`${place.host}:${PEER_PORT}`] }),
      };
      const request = { action, member: `${place.host}:${PEER_PORT}`, accepts } as const;
      this.#sendRequest((memberRequests) => memberRequests.part(request));
    }
    return false;
  }

  /**
   * Returns true if the member can be lost safely. All other members must still have the writes
   * that they acknowledged, or too few copies would remain.
   */
  #canLose(place: NodePlace): boolean {
    const node = this.#node(place);
    const isGoing = node === undefined || node.isDead || node.isApart;
    // With two replicas, both are required, so a change in progress would wait forever for the dead
    // member.
    const isNeeded = this.#replicasIn(place) < 3 && this.#cluster.document?.change !== undefined;
    if (!isGoing && isNeeded) return false;
    const others = this.#cluster.nodes.filter((one) => one !== node && one.starts > 0);
    return isGoing || (this.#canVote(others) && !others.some((one) => one.hasForgotten));
  }

  /**
   * Returns true if `others` can decide on a removal without the removed member. A member that has
   * just started votes only after it has heard from all members, or from a majority that can vote.
   */
  #canVote(others: readonly SimNode[]): boolean {
    const members = others.flatMap(({ served }) => served?.node.ring?.keeper.decisions ?? []);
    return members.filter(({ lacksVotes }) => !lacksVotes).length * 2 > members.length;
  }

  #setApart(node: SimNode | undefined): void {
    if (node === undefined || this.#apart.has(node)) return;
    const { network, nodes } = this.#cluster;
    // Include the members that will join: the removal waits while any member can reach the node.
    const places = [...nodes, ...[...this.#pending].map(({ place }) => place)];
    const others = [...new Set(places.map(({ host }) => host))].filter(
      (host) => host !== node.host,
    );
    this.#apart.set(node, others);
    node.isApart = true;
    for (const other of others) {
      network.block(node.host, other);
      network.block(other, node.host);
    }
  }

  #letBack(node: SimNode): void {
    const { network } = this.#cluster;
    for (const other of this.#apart.get(node)!) {
      network.unblock(node.host, other);
      network.unblock(other, node.host);
    }
    this.#cluster.depart(node);
  }

  /** Returns the number of replicas per key in the datacenter of `place`. */
  #replicasIn({ datacenter }: NodePlace): number {
    const owners = this.#cluster.document?.members.filter(
      (member) => member.datacenter === datacenter && member.tokens.length > 0,
    );
    return new Set(owners?.map(({ rack }) => rack)).size;
  }

  /** Returns true if another member owns tokens in the same rack. */
  #isMate({ host, datacenter, rack }: NodePlace): boolean {
    const mates = this.#cluster.document?.members.filter(
      (one) => one.datacenter === datacenter && one.rack === rack && one.address.host !== host,
    );
    return mates?.some(({ tokens }) => tokens.length > 0) === true;
  }

  #node({ host }: NodePlace): SimNode | undefined {
    return this.#cluster.nodes.find((node) => node.host === host);
  }

  /** Sends an operator's request to a random member. */
  #sendRequest(request: (memberRequests: MemberRequests) => Promise<unknown>): void {
    const rings = this.#cluster.nodes.flatMap(({ served }) => served?.node.ring ?? []);
    if (rings.length === 0) return;
    request(this.#random.pick(rings).keeper.memberRequests).catch((error: unknown) => {
      // The request fails if another change is in progress or a member is down. It is retried
      // later.
      if (!(error instanceof RingletError)) throw error;
    });
  }
}
