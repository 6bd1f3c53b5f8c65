/** Members that join and leave a cluster while clients use it and faults happen. */
import { RingletError } from "../../base/errors.ts";
import type { TopologyKeeper } from "../../ring/membership/keeper.ts";
import type { MemberRequests } from "../../ring/membership/member-requests.ts";
import { type NodePlace, PEER_PORT, type SimCluster, type SimNode } from "../cluster.ts";
import type { Random } from "../random.ts";

export interface MemberChange {
  /** Ms after the clients have begun. */
  readonly atMs: number;
  /**
   * join: a node asks to be taken in. leave: a member hands over its data. remove: it dies first, and the others take it out. replace: `place` takes over
   * from `instead`. cancel: whatever is under way is called off, if it is not too late.
   */
  readonly kind: "join" | "leave" | "remove" | "replace" | "cancel";
  readonly place: NodePlace;
  readonly instead?: NodePlace;
  /** The copy of all data that goes with it: its rack, or its datacenter. */
  readonly copy?: string;
  /** Who is removed does not die: no member reaches it until it is out, and its clients always do. */
  readonly runsOn?: boolean;
}

/** How often it is looked at how far a change is, in ms. */
const LOOK_MS = 100;

/** The members that are there first and do not stay. */
export const leavingIn = (changes: readonly MemberChange[]): readonly string[] =>
  changes.flatMap(({ kind, place, instead }) =>
    kind === "replace" ? instead!.host : kind === "leave" || kind === "remove" ? place.host : [],
  );

/** A member that comes into the rack of another one. */
export const newMemberAt = (place: NodePlace, net: number): NodePlace => ({
  ...place,
  tokens: "",
  host: place.host.replace(/^10\.\d+/, `10.${net}`),
});

/** One member is taken out while it runs, of a rack that has others. */
export function drawRemovals(random: Random, places: readonly NodePlace[]): MemberChange[] {
  const [place] = random.shuffled(places);
  return [{ atMs: 300, kind: "remove", place: place!, runsOn: true }];
}

/**
 * One member joins most racks, and those that were there first leave some of them, in any way and order. `isPlain`: nothing else happens, and they hand
 * over their data.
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
  // Clients need members that stay.
  const leaving = joining.slice(0, Math.min(joining.length, places.length - 2));
  // One that dies may be the one too many.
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

/** What is counted of each kind. */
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
  /** Members that no other one reaches, and the others. */
  readonly #apart = new Map<SimNode, readonly string[]>();
  /** Members whose clients have gone. */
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

  /** Whether all have happened, to the end. */
  get areOver(): boolean {
    return this.#pending.size === 0 && this.#cluster.document?.change === undefined;
  }

  get pending(): string {
    const { document } = this.#cluster;
    const all = [...this.#pending].map(({ kind, place }) => `${kind} ${place.host}`);
    return `${all.join(", ")}; ${JSON.stringify(document?.change)}`;
  }

  /** Goes on with a change until it is over. */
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
          this.#tell((memberRequests) => memberRequests.cancel());
        return true;
      case "remove":
        // Whoever is the last of its rack can only be replaced.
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
    // The change that it came with was called off: its process is started again, and asks once more.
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
        this.#tell((memberRequests) => memberRequests.change({ adds, removes: [] }));
      }
      return false;
    }
    if (!isMember) {
      // It was called off.
      this.#cluster.letGo(this.#node(place)!);
      return false;
    }
    const hasJoined = this.#hasJoined(place);
    // The change was called off, and the new process has asked by itself: it stands beside the old one, which its operator has go now.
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
      // Of two replicas, the one that is left is no majority, though it has all that was acknowledged.
      const isOneOfTwo = action === "remove" && this.#replicasIn(place) < 3;
      const accepts = {
        ...(copy !== undefined && { copies: [copy] }),
        ...(isOneOfTwo && { writes: [`${place.host}:${PEER_PORT}`] }),
      };
      const wish = { action, member: `${place.host}:${PEER_PORT}`, accepts } as const;
      this.#tell((memberRequests) => memberRequests.part(wish));
    }
    return false;
  }

  /** Whether all others have what they have acknowledged: with one that has not, there would be too few. */
  #canLose(place: NodePlace): boolean {
    const node = this.#node(place);
    const isGoing = node === undefined || node.isDead || node.isApart;
    // Of two replicas each is needed: a change that is under way would wait for it for good.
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
    const others = nodes.filter((other) => other !== node).map(({ host }) => host);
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

  /** How many replicas keys have in the datacenter of a place. */
  #replicasIn({ datacenter }: NodePlace): number {
    const owners = this.#cluster.document?.members.filter(
      (member) => member.datacenter === datacenter && member.tokens.length > 0,
    );
    return new Set(owners?.map(({ rack }) => rack)).size;
  }

  /** Whether another member owns a part of the rack. */
  #isMate({ host, datacenter, rack }: NodePlace): boolean {
    const mates = this.#cluster.document?.members.filter(
      (one) => one.datacenter === datacenter && one.rack === rack && one.address.host !== host,
    );
    return mates?.some(({ tokens }) => tokens.length > 0) === true;
  }

  #node({ host }: NodePlace): SimNode | undefined {
    return this.#cluster.nodes.find((node) => node.host === host);
  }

  /** One of several operators does something, at any member. */
  #tell(wish: (memberRequests: MemberRequests) => Promise<unknown>): void {
    const rings = this.#cluster.nodes.flatMap(({ served }) => served?.node.ring ?? []);
    if (rings.length === 0) return;
    wish(this.#random.pick(rings).keeper.memberRequests).catch((error: unknown) => {
      // Another change is under way, or a member is down: it is tried again.
      if (!(error instanceof RingletError)) throw error;
    });
  }
}
