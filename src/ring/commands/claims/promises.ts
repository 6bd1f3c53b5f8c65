// A replica's record of which executor it acknowledges. As in Paxos, an executor's look carries a
// ballot, and a replica promises the highest ballot that it has seen for the keys. The replica
// applies every write, but acknowledges only those that its promise covers. Any two quorums share a
// replica, so if two executors race, either one sees the other's write or its own write is not
// acknowledged.
//
// A write that is not acknowledged can still spread later, so it must not be newer than the writes
// of the next executor. Each promise therefore comes with a stamp limit for the holder's writes, and
// a replica advances its clock past that limit when it promises another member.

import type { Invariant } from "../../../base/invariant.ts";
import { groupsOfSets } from "../../../cluster/placement/executors.ts";
import type { Interval, Placement } from "../../../cluster/placement/placement.ts";

/** The promise for one group of replica sets. */
export interface BallotPromise {
  /** The index of the member that made the promised look, or NOBODY. */
  readonly holder: number;
  /** The first and the highest ballot of the holder since another member last held the promise. */
  readonly first: number;
  readonly highest: number;
}

/** The promise that the positions from `start` to `end` had before their group was merged. */
interface FormerPromise extends BallotPromise {
  readonly start: bigint;
  readonly end: bigint;
}

const NOBODY = -1;

/** Returns true if no other member's look was accepted since a member's ballot was promised. */
export function covers(promise: BallotPromise, holder: number, ballot: number): boolean {
  return promise.holder === holder && ballot >= promise.first && ballot <= promise.highest;
}

export class Promises {
  readonly #placement: Placement;
  readonly #initial: BallotPromise;
  /** The promises by group, and the placement that the group numbers refer to. */
  #byGroup = new Map<number, BallotPromise>();
  #known: Pick<Placement, "intervals" | "sets">;
  /** By merged group, until it promises a new ballot. They let the writes in flight complete. */
  readonly #former = new Map<number, FormerPromise[]>();
  /** The highest stamp limit that each member has been granted, by member index. */
  readonly #limits = new Map<number, bigint>();
  readonly #observeStamp: (stamp: bigint) => void;
  readonly #invariant: Invariant | undefined;

  /**
   * `startedAt` is in ms since the epoch. Promises are not persisted, so a node refuses every ballot
   * that was taken before it started.
   */
  constructor(
    placement: Placement,
    startedAt: number,
    observeStamp: (stamp: bigint) => void,
    invariant?: Invariant,
  ) {
    this.#invariant = invariant;
    this.#observeStamp = observeStamp;
    this.#placement = placement;
    this.#initial = {
      holder: NOBODY,
      first: Math.floor(startedAt),
      highest: Math.floor(startedAt),
    };
    this.#known = { intervals: placement.intervals, sets: placement.sets };
  }

  of(group: number): BallotPromise {
    if (this.#known.sets !== this.#placement.sets) this.#followPlacement();
    return this.#byGroup.get(group) ?? this.#initial;
  }

  /** Promises a member's ballot for all of the groups. Returns false if any group refuses it. */
  promise(groups: readonly number[], holder: number, ballot: number): boolean {
    const accepts = ({ holder: before, first, highest }: BallotPromise) =>
      ballot > highest || (before === holder && ballot >= first);
    if (!groups.every((group) => accepts(this.of(group)))) return false;
    for (const group of groups) {
      const before = this.of(group);
      if (ballot <= before.highest) continue;
      this.#former.delete(group);
      if (before.holder !== holder) this.#observeStamp(this.#limits.get(before.holder) ?? 0n);
      const first = before.holder === holder ? before.first : ballot;
      this.#byGroup.set(group, { holder, first, highest: ballot });
    }
    this.#invariant?.(
      groups.every((group) => covers(this.of(group), holder, ballot)),
      "a promise to an executor covers its ballot",
      { holder, ballot, promises: groups.map((group) => this.of(group)) },
    );
    return true;
  }

  /** Records that a member may write with stamps up to `limit` under the promises that it holds. */
  grant(holder: number, limit: bigint): void {
    if (limit > (this.#limits.get(holder) ?? 0n)) this.#limits.set(holder, limit);
  }

  /** Returns true if the promises of all the groups cover a member's ballot. */
  covers(groups: readonly number[], holder: number, ballot: number): boolean {
    return groups.every((group) => covers(this.of(group), holder, ballot));
  }

  /** Returns true if the promises that the keys had before their groups merged cover a ballot. */
  coveredBeforeMerge(
    groups: readonly number[],
    keys: Iterable<Uint8Array>,
    holder: number,
    ballot: number,
  ): boolean {
    if (this.#known.sets !== this.#placement.sets) this.#followPlacement();
    const former = groups.flatMap((group) => this.#former.get(group) ?? []);
    const own = former.filter((promise) => covers(promise, holder, ballot));
    return (
      own.length > 0 && this.#positionsOf(keys).every((at) => own.some((one) => contains(one, at)))
    );
  }

  /** Ends the former promises to other members for keys that the holder of their group may now write. */
  noteLook(groups: readonly number[], keys: () => Iterable<Uint8Array>): void {
    for (const group of groups) {
      const { holder } = this.of(group);
      const former = this.#former.get(group);
      if (!former?.some((one) => one.holder !== holder)) continue;
      const positions = this.#positionsOf(keys());
      const stays = (one: FormerPromise) =>
        one.holder === holder || !positions.some((at) => contains(one, at));
      this.#former.set(group, former.filter(stays));
    }
  }

  #positionsOf(keys: Iterable<Uint8Array>): bigint[] {
    return Array.from(keys, (key) => this.#placement.positionOf(key));
  }

  /**
   * Renumbers the promises after a membership change. A new group inherits the highest promise of
   * the old groups that had any of its keys.
   */
  #followPlacement(): void {
    const { intervals, sets } = this.#placement;
    const [oldGroups, newGroups] = [groupsOfSets(this.#known.sets), groupsOfSets(sets)];
    const byGroup = new Map<number, BallotPromise>();
    const inherited = new Map<number, FormerPromise[]>();
    let end = -1n;
    this.#former.clear();
    for (const [before, after] of overlaps(this.#known.intervals, intervals)) {
      const start = end + 1n;
      end = (before.end < after.end ? before : after).end;
      const promise = this.#byGroup.get(oldGroups[before.set]!);
      if (promise === undefined) continue;
      const group = newGroups[after.set]!;
      const other = byGroup.get(group) ?? promise;
      if (!inherited.has(group)) inherited.set(group, []);
      inherited.get(group)!.push({ ...promise, start, end });
      if (other.holder !== promise.holder || other.first !== promise.first) {
        this.#former.set(group, inherited.get(group)!);
      }
      if (other.holder !== promise.holder) {
        for (const { holder } of [other, promise])
          this.#observeStamp(this.#limits.get(holder) ?? 0n);
      }
      byGroup.set(group, merged(other, promise));
      this.#invariant?.(
        byGroup.get(group)!.highest >= Math.max(other.highest, promise.highest),
        "a membership change never lowers a promise to an executor",
        { other, promise },
      );
    }
    this.#byGroup = byGroup;
    this.#known = { intervals, sets };
  }
}

const contains = ({ start, end }: FormerPromise, position: bigint): boolean =>
  position >= start && position <= end;

/** Returns a promise that accepts only ballots that both promises accept. */
function merged(a: BallotPromise, b: BallotPromise): BallotPromise {
  const [lower, higher] = a.highest <= b.highest ? [a, b] : [b, a];
  const lowest = lower.holder === higher.holder ? lower.first : lower.highest + 1;
  return { ...higher, first: Math.max(higher.first, lowest) };
}

/** Yields every pair of overlapping intervals from two divisions of the ring. */
function* overlaps(
  a: readonly Interval[],
  b: readonly Interval[],
): Generator<[Interval, Interval]> {
  for (let [i, j] = [0, 0]; i < a.length && j < b.length;) {
    const [left, right] = [a[i]!, b[j]!];
    yield [left, right];
    if (left.end <= right.end) i++;
    if (right.end <= left.end) j++;
  }
}
