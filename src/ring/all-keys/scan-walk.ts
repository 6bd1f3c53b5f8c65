/**
 * The order in which SCAN visits a ring. It visits the members of one rack in turn, because a rack
 * stores every key exactly once. The order does not depend on the member at which the client
 * continues the scan. While a member is unavailable, its replicas in other racks report its keys.
 * The keys of the other members are not repeated because of that.
 *
 * At a quorum level, the witnesses of a member's keys come before its tellers (witnesses.ts).
 */

import { digestOf } from "../../cluster/placement/digest.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import type { RingPort } from "../../cluster/ring-api.ts";
import { rangeUnreachable } from "../commands/ring-error.ts";
import { GatherView } from "./gather-view.ts";
import type { Witnesses } from "./witnesses.ts";

/** One stage of a scan, in which `teller` reports some or all of the keys of `member`. */
export interface ScanStop {
  readonly member: Member;
  readonly teller: Member;
  readonly view: GatherView;
  /** Set if `teller` is a witness. Returns the teller of a replica set, unless it is not a witness of that set. */
  readonly witnessed?: (set: ReplicaSet) => Member | undefined;
}

/** Predicates for members that are known to be readable, and for members that may be readable. */
export interface Tellers {
  readonly surely: (member: Member) => boolean;
  readonly perhaps: (member: Member) => boolean;
}

export class ScanWalk {
  readonly #port: Pick<RingPort, "topology" | "sets" | "holdingOf">;
  readonly #tellers: Tellers;
  readonly #witnesses: Witnesses | undefined;

  constructor(
    port: Pick<RingPort, "topology" | "sets" | "holdingOf">,
    tellers: Tellers,
    witnesses?: Witnesses,
  ) {
    this.#witnesses = witnesses;
    this.#port = port;
    this.#tellers = tellers;
  }

  /**
   * Returns the first stop of a scan. It is in this node's rack, unless only another rack is fully
   * readable. Throws RANGE_UNREACHABLE if the scan could not be completed.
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
   * Returns the stop at which a scan continues for the member with the given index. If `isSame` is
   * false, no stop matches the cursor's mark, and the member's keys must be scanned from the start.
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

  /** Returns the next stop, or undefined if the scan is complete. */
  after(current: ScanStop): ScanStop | undefined {
    const { member } = current;
    const stops = this.#stopsOf(member);
    const next = stops[stops.findIndex((stop) => isSameStop(stop, current)) + 1];
    if (next !== undefined) return next;
    const members = this.#rackOf(member);
    const following = members[members.indexOf(member) + 1];
    return following && this.#stopsOf(following)[0];
  }

  /**
   * Returns the mark of a stop, a fingerprint of its teller, of the keys that the teller reports,
   * and of their order.
   */
  markOf(stop: ScanStop, marks: number): number {
    if (stop.witnessed === undefined) return this.#fingerprint(stop, []) % marks;
    // A cursor must not lead back to an earlier stop, so a witness avoids the marks of the others.
    const stops = this.#stopsOf(stop.member);
    const tellers = stops.filter(({ witnessed }) => witnessed === undefined);
    const taken = new Set(tellers.map((one) => this.markOf(one, marks)));
    const tellerMarks = [...taken].map(String);
    let mark = 0;
    for (const one of stops) {
      if (one.witnessed === undefined) break;
      mark = this.#fingerprint(one, tellerMarks) % marks;
      while (taken.has(mark) && taken.size < marks) mark = (mark + 1) % marks;
      if (isSameStop(one, stop)) break;
      taken.add(mark);
    }
    return mark;
  }

  #fingerprint({ teller, member, view }: ScanStop, more: readonly string[]): number {
    const others = teller === member ? [] : [...view.readable].map(({ id }) => id);
    const digest = digestOf([
      [teller.id, this.#port.holdingOf(teller)],
      [...others, ...more],
    ]);
    return Number.parseInt(digest.slice(-8), 16);
  }

  #stopsOf(member: Member): readonly ScanStop[] {
    const stops = this.#tellerStopsOf(member);
    const witnesses = this.#witnesses;
    if (witnesses === undefined) return stops;
    if (stops[0]!.member !== member) return this.#stopsOf(stops[0]!.member);
    const { view } = stops[0]!;
    const { sets, topology } = this.#port;
    const tellers = new Map<ReplicaSet, Member>();
    for (const set of sets) {
      if (![set.local, ...set.remote].some((replicas) => replicas.includes(member))) continue;
      tellers.set(set, view.isWhole ? member : view.tellerOf(set)!);
    }
    const all = new Set([...tellers].flatMap(([set, teller]) => witnesses.of(set, teller)));
    const stopOf = (witness: Member): ScanStop => ({
      ...this.#whole(witness),
      member,
      witnessed: (set) => {
        const teller = tellers.get(set);
        return teller && witnesses.of(set, teller).includes(witness) ? teller : undefined;
      },
    });
    return [...topology.members.filter((one) => all.has(one)).map(stopOf), ...stops];
  }

  #tellerStopsOf(member: Member): readonly ScanStop[] {
    const { surely, perhaps } = this.#tellers;
    if (surely(member)) return [this.#whole(member)];
    // Substitute replicas are known only for the local datacenter, so restart the scan there.
    if (member.datacenter !== this.#port.topology.self.datacenter)
      return this.#tellerStopsOf(this.first().member);
    const sets = this.#port.sets.filter(({ local }) => local.includes(member));
    const stops = this.#inPlaceOf(member, sets, surely);
    if (stops !== undefined) return stops;
    if (perhaps(member)) return [this.#whole(member)];
    const others = this.#inPlaceOf(member, sets, perhaps);
    if (others !== undefined) return others;
    const [lost] = sets.filter(({ local }) => !local.some(perhaps));
    throw rangeUnreachable(lost?.local ?? [member]);
  }

  /** Returns the stop at which a member reports all of its own keys. */
  #whole(member: Member): ScanStop {
    const view = new GatherView(new Set(this.#rackOf(member)), member.rack, true);
    return { member, teller: member, view };
  }

  /**
   * Returns the stops at which other replicas report the keys of an unavailable member, or
   * undefined if some of its keys have no teller.
   */
  #inPlaceOf(
    member: Member,
    sets: readonly ReplicaSet[],
    mayTell: (member: Member) => boolean,
  ): ScanStop[] | undefined {
    const { topology } = this.#port;
    // Include the rest of the member's rack, readable or not, so that the substitutes do not report
    // the keys of those members too.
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

const isSameStop = (one: ScanStop, other: ScanStop): boolean =>
  one.teller === other.teller && (one.witnessed === undefined) === (other.witnessed === undefined);
