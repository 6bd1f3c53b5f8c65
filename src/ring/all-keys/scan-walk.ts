/**
 * The way of SCAN through a ring: the members of one rack, which hold every key once, one after the
 * other. It is the same from whichever member a client goes on. While one of them cannot tell,
 * those do that hold its keys in other racks; nobody else's keys are told again for that.
 */
import { rangeUnreachable } from "../commands/ring-error.ts";
import { digestOf } from "../placement/digest.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import type { RingPort } from "../ring-api.ts";
import { GatherView } from "./gather-view.ts";

/** One who tells the keys of a member, or some of them. */
export interface ScanStop {
  readonly member: Member;
  readonly teller: Member;
  readonly view: GatherView;
}

/** Whether a member can be asked: surely, or at all. */
export interface Tellers {
  readonly surely: (member: Member) => boolean;
  readonly perhaps: (member: Member) => boolean;
}

export class ScanWalk {
  readonly #port: Pick<RingPort, "topology" | "sets" | "holdingOf">;
  readonly #tellers: Tellers;

  constructor(port: Pick<RingPort, "topology" | "sets" | "holdingOf">, tellers: Tellers) {
    this.#port = port;
    this.#tellers = tellers;
  }

  /**
   * Where a walk begins: in the rack of this node, or in another one where all tell. Throws
   * RANGE_UNREACHABLE where it could not end.
   */
  first(): ScanStop {
    for (const { local } of this.#port.sets) {
      if (!local.some(this.#tellers.perhaps)) throw rangeUnreachable(local);
    }
    const { self, datacenters } = this.#port.topology;
    const { racks } = datacenters.find(({ name }) => name === self.datacenter)!;
    const whole = racks.filter(({ members }) => members.every(this.#tellers.surely));
    const isOwn = ({ name }: { readonly name: string }) => name === self.rack;
    const rack = whole.find(isOwn) ?? whole[0] ?? racks.find(isOwn)!;
    return this.#stopsOf(rack.members[0]!)[0]!;
  }

  /**
   * Where a walk goes on that has come to a member, and whether to go on there or to begin with its
   * keys anew.
   */
  resume(
    index: number,
    isMarked: (stop: ScanStop) => boolean,
  ): { stop: ScanStop; isSame: boolean } {
    const member = this.#port.topology.memberAt(index)!;
    const stops = this.#stopsOf(member);
    const same = stops.find(isMarked);
    return { stop: same ?? stops[0]!, isSame: same !== undefined };
  }

  /** The next stop; undefined: all has been told. */
  after({ member, teller }: ScanStop): ScanStop | undefined {
    const stops = this.#stopsOf(member);
    const next = stops[stops.findIndex((stop) => stop.teller === teller) + 1];
    if (next !== undefined) return next;
    const members = this.#rackOf(member);
    const following = members[members.indexOf(member) + 1];
    return following && this.#stopsOf(following)[0];
  }

  /**
   * Differs where somebody else tells, where they tell other keys, and where they go through them
   * in another order.
   */
  markOf({ teller, member, view }: ScanStop, marks: number): number {
    const others = teller === member ? [] : [...view.readable].map(({ id }) => id);
    const digest = digestOf([[teller.id, this.#port.holdingOf(teller)], others]);
    return Number.parseInt(digest.slice(-8), 16) % marks;
  }

  #stopsOf(member: Member): readonly ScanStop[] {
    const { surely, perhaps } = this.#tellers;
    if (surely(member)) return [this.#whole(member)];
    // Who could tell in its place is known of this datacenter alone: there the walk begins anew.
    if (member.datacenter !== this.#port.topology.self.datacenter) return [this.first()];
    const sets = this.#port.sets.filter(({ local }) => local.includes(member));
    const stops = this.#inPlaceOf(member, sets, surely);
    if (stops !== undefined) return stops;
    if (perhaps(member)) return [this.#whole(member)];
    const others = this.#inPlaceOf(member, sets, perhaps);
    if (others !== undefined) return others;
    const [lost] = sets.filter(({ local }) => !local.some(perhaps));
    throw rangeUnreachable(lost?.local ?? [member]);
  }

  /** A member tells all that it holds. */
  #whole(member: Member): ScanStop {
    const view = new GatherView(new Set(this.#rackOf(member)), member.rack, true);
    return { member, teller: member, view };
  }

  /** Who tells the keys of a member that cannot; undefined: nobody tells some of them. */
  #inPlaceOf(
    member: Member,
    sets: readonly ReplicaSet[],
    mayTell: (member: Member) => boolean,
  ): ScanStop[] | undefined {
    const { topology } = this.#port;
    // All others of its rack are in it, whether they answer or not: nobody else tells their keys.
    const readable = topology.members.filter((other) => {
      if (other === member || other.datacenter !== member.datacenter) return false;
      return other.rack === member.rack || mayTell(other);
    });
    const view = new GatherView(new Set(readable), member.rack, false);
    const tellers = new Set(sets.map((set) => view.tellerOf(set)));
    if (tellers.size === 0 || tellers.has(undefined)) return undefined;
    return topology.members
      .filter((teller) => tellers.has(teller))
      .map((teller) => ({ member, teller, view }));
  }

  #rackOf(member: Member): readonly Member[] {
    const { datacenters } = this.#port.topology;
    const { racks } = datacenters.find(({ name }) => name === member.datacenter)!;
    return racks.find(({ name }) => name === member.rack)!.members;
  }
}
