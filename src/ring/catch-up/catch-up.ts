/**
 * Decides what a node copies from the other replicas of its ranges, and when it may answer reads. A
 * pure machine: it is told what happens, and says what to copy; the ring's driver does it.
 *
 * Two things are caught up with. A node that lacks its last store epoch is *fenced* and copies
 * everything: from a quorum of the other replicas of each range, or, where most replicas of a range
 * hold no state either, from those that can be reached. A node that may have missed writes of a
 * peer, because their link was cut, is *behind*: it copies what is newer than the last that it
 * surely received from that peer, from every other replica, of each as soon as that can be reached,
 * and answers reads all the while: what it missed it never acknowledged. Where the peer comes back
 * and has kept what it could not send (hints), only what was under way when the link was lost is
 * copied. In the same way one that answers reads again copies the rest from those that the quorum
 * did not need.
 *
 * A node that has lost its memory may have acknowledged writes that it does not know any more. Up
 * to which stamp, the others tell when they are reached: those that a quorum acknowledged with it,
 * one of any such majority has seen.
 */
import { LATEST_STAMP } from "../../store/kernel/kernel-ring.ts";
import { type Member, type ReplicaSet, takersOf } from "../placement/topology.ts";
import { isMajority } from "../quorum/levels.ts";
import { isKeeper, type PeerState } from "./peer-state.ts";

export type { PeerState } from "./peer-state.ts";

import { type StampRange, spanOf } from "../stamps/stamp-range.ts";

/**
 * What is known where a range began when most of its replicas had no state, though another node
 * remembers that they had: "kept": one holds all that it has acknowledged, so only what never
 * reached it can be missing; "gone": none that has been reached does.
 */
export type Loss = "kept" | "gone";

/**
 * One copy to make: every record with these stamps that this node is a replica of, and of hashes
 * any that has such a field.
 */
export interface Copy extends StampRange {
  readonly from: Member;
}

/** What a peer may have written for this node since it was lost. */
interface Missed extends StampRange {
  /** Partners from which it has been copied. */
  readonly copiedFrom: Set<number>;
}

/** A copy under way: what is owed for it, and the losses that it makes good as well. */
interface Running {
  readonly owed: StampRange | undefined;
  readonly losses: readonly Missed[];
}

export interface CatchUpOptions {
  /** Whether the node lacks its last store epoch. */
  readonly fenced: boolean;
  /**
   * Copies at a time from the own datacenter, and as many from others, as it is when one could
   * begin.
   */
  readonly parallel: () => number;
  /**
   * Whether peers that are lost may be back in a moment, with what they have kept for this node: it
   * waits for them before it copies.
   */
  readonly awaitsPeers?: () => boolean;
}

export class CatchUp {
  #sets: readonly ReplicaSet[] = [];
  readonly #self: Member;
  readonly #parallel: () => number;
  readonly #awaitsPeers: () => boolean;
  /** Members that share a range with this node. */
  #partners: readonly Member[] = [];
  readonly #up = new Map<number, PeerState>();
  /** Nodes of Dynomite: they have nothing that could be copied. */
  readonly #ofC = new Set<number>();
  readonly #running = new Map<number, Running>();
  /**
   * Those from which everything has been copied, by whether they held then what they have
   * acknowledged.
   */
  readonly #copied = new Map<number, boolean>();
  /**
   * The stamps of each partner's records that have still to be copied, also of those that are down.
   */
  readonly #owed = new Map<number, StampRange>();
  /** Peers that are gone, replicas or not, since they were here last. */
  readonly #losses = new Map<number, Missed>();
  /** What those that have been reached told first, when they had their memory if they ever did. */
  readonly #told = new Map<number, PeerState>();
  /**
   * Those that knew this node with a store epoch that it has lost: each says so once, since it
   * knows the present one from then on.
   */
  readonly #rememberLoss = new Set<number>();
  /** Whether it lost its memory, and has not got it back. */
  #hasForgotten: boolean;
  #isPatient: boolean;
  #fenced: boolean;
  #loss: Loss | undefined;
  #startedFromReachable = false;

  /** `sets`: all replica sets. */
  constructor(self: Member, sets: readonly ReplicaSet[], options: CatchUpOptions) {
    this.#self = self;
    this.#parallel = options.parallel;
    this.#awaitsPeers = options.awaitsPeers ?? (() => false);
    this.#fenced = options.fenced;
    this.#hasForgotten = options.fenced;
    this.#isPatient = true;
    this.#share(sets);
    if (this.#fenced) this.mayLack(0n);
    this.#unfenceIfComplete();
  }

  /**
   * This node is a replica of other ranges from now on. What it copies for its fence, it copies
   * again.
   */
  setSets(sets: readonly ReplicaSet[]): void {
    this.#share(sets);
    if (!this.#fenced) return;
    this.#copied.clear();
    for (const link of this.#running.keys()) this.#running.set(link, { owed: SOME, losses: [] });
    this.#unfenceIfComplete();
  }

  /**
   * It catches up with all that takes the same writes, and is fenced for the ranges that it is read
   * for.
   */
  #share(sets: readonly ReplicaSet[]): void {
    const self = this.#self;
    this.#sets = sets.filter((set) => set.local.includes(self));
    const partners = new Set(
      sets
        .filter((set) => takersOf(set).includes(self))
        .flatMap((set) => [...takersOf(set), ...set.remote.flat()])
        .filter((member) => member !== self),
    );
    this.#partners = [...partners].sort((a, b) => a.index - b.index);
  }

  /**
   * Whether it lost its memory and has not got it back: not where it is fenced for what others had
   * to drop.
   */
  get isForgetful(): boolean {
    return this.#hasForgotten;
  }

  /**
   * Whether this node lacks its last store epoch: it takes writes, answers no read and counts in no
   * R.
   */
  get fenced(): boolean {
    return this.#fenced;
  }

  /**
   * The newest stamp that this node may have acknowledged and forgotten: 0n where it has forgotten
   * nothing, undefined while too few of the others have told what they have seen.
   */
  get forgotten(): bigint | undefined {
    if (!this.#hasForgotten) return 0n;
    if (!this.#sets.every((set) => this.#isTold(set))) return undefined;
    return [...this.#told.values()].reduce((most, { stamp }) => (stamp > most ? stamp : most), 0n);
  }

  /** Whether something is being copied, or waits to be. */
  get busy(): boolean {
    if (this.#fenced || this.#running.size > 0) return true;
    return this.#partners.some(
      ({ index }) =>
        this.#up.has(index) && (this.#owed.has(index) || this.#lossesOf(index).length > 0),
    );
  }

  /** The oldest stamp that is copied, or has still to be; undefined: there is none. */
  get lacksSince(): bigint | undefined {
    let oldest: bigint | undefined;
    const running = [...this.#running.values()];
    const lacking: { readonly since: bigint }[] = [
      ...this.#owed.values(),
      ...this.#losses.values(),
      ...running.flatMap(({ losses }) => losses),
      ...running.flatMap(({ owed }) => (owed === undefined ? [] : [owed])),
    ];
    for (const { since } of lacking) if (oldest === undefined || since < oldest) oldest = since;
    return oldest;
  }

  /** Undefined: no range began without its state, as far as anybody remembers. */
  get loss(): Loss | undefined {
    return this.#loss;
  }

  /** Whether it began to answer reads when most replicas of a range held no state. */
  get startedFromReachable(): boolean {
    return this.#startedFromReachable;
  }

  /** A peer can be reached, or says something new of itself. */
  peerUp(link: number, state: PeerState): void {
    this.#ofC.delete(link);
    this.#up.set(link, state);
    const remembersMore = state.remembersLoss && state.stamp > 0n;
    if (remembersMore && this.#hasForgotten) this.#rememberLoss.add(link);
    // Its range has begun without this peer, which remembers that there was more.
    else if (remembersMore && this.#startedFromReachable) this.#loss = lossWhere(isKeeper(state));
    if (this.#hasForgotten && this.#told.get(link)?.forgetful !== false)
      this.#told.set(link, state);
    this.#unfenceIfComplete();
  }

  /** A peer is a Dynomite node, until peerUp() says otherwise. */
  peerIsOfC(link: number): void {
    this.#up.delete(link);
    this.#ofC.add(link);
    this.#unfenceIfComplete();
  }

  peerDown(link: number): void {
    this.#up.delete(link);
  }

  /** A peer is lost: what it writes with at least this stamp may not come here until it is back. */
  peerLost(link: number, since: bigint): void {
    const before = this.#losses.get(link)?.since;
    const oldest = before !== undefined && before < since ? before : since;
    this.#losses.set(link, { ...this.#writtenBy(link, oldest), copiedFrom: new Set() });
  }

  /**
   * A peer that was lost is back; mayLack() says what it has not kept for this node. Since which
   * stamp what it has written may not have come here.
   */
  peerFound(link: number): bigint | undefined {
    const since = this.#losses.get(link)?.since;
    this.#losses.delete(link);
    return since;
  }

  /**
   * The other datacenters had time enough to be found: a range that most replicas hold nothing of
   * starts without them.
   */
  stopWaiting(): void {
    this.#isPatient = false;
    this.#unfenceIfComplete();
  }

  /**
   * This node has lost its memory, while it goes on: what copies under way have brought may be lost
   * with it.
   */
  lose(): void {
    this.#hasForgotten = true;
    this.#loss = undefined;
    this.#told.clear();
    for (const link of this.#running.keys()) this.#running.set(link, { owed: SOME, losses: [] });
    // What the others began with was lost here.
    for (const [link, state] of this.#up) {
      this.#up.set(link, { ...state, startedWithUs: false });
      if (state.stamp > 0n) this.#rememberLoss.add(link);
    }
    this.fence();
  }

  /** What this node holds is not to be trusted: everything is copied again. */
  fence(): void {
    this.#fenced = true;
    this.#copied.clear();
    this.mayLack(0n);
    this.#unfenceIfComplete();
  }

  /**
   * This node may lack writes with stamps from `since` to `until`; with `datacenter`: members of it
   * hold them.
   */
  mayLack(since: bigint, datacenter?: string, until: bigint = LATEST_STAMP): void {
    if (until < since) return;
    for (const partner of this.#partners) {
      if (datacenter === undefined || partner.datacenter === datacenter) {
        this.#owe(partner.index, { since, until });
      }
    }
  }

  /**
   * This node may lack what a peer has written with at least this stamp: the other replicas may
   * have it.
   */
  mayLackOf(link: number, since: bigint): void {
    for (const { index } of this.#partners) this.#owe(index, this.#writtenBy(link, since));
  }

  /** The copies to begin now; each ends with copied() or failed(). */
  begin(): Copy[] {
    const copies: Copy[] = [];
    const parallel = this.#parallel();
    for (const from of this.#partners) {
      if (!this.#up.has(from.index) || this.#running.has(from.index)) continue;
      if (this.#runningLike(from) >= parallel) continue;
      const owed = this.#wantedOf(from);
      const losses = this.#lossesOf(from.index);
      const range = spanOf(owed, ...losses);
      if (range === undefined) continue;

      this.#running.set(from.index, { owed, losses });
      this.#owed.delete(from.index);
      copies.push({ from, since: range.since, until: range.until, by: range.by });
    }
    return copies;
  }

  /** Whether a peer that can be reached holds what it has acknowledged. */
  remembers(link: number): boolean {
    return this.#up.get(link)?.forgetful === false;
  }

  /**
   * A copy is complete. `isWhole`: whether the peer held what it has acknowledged when it began.
   */
  copied(link: number, isWhole: boolean): void {
    const { owed, losses = [] } = this.#running.get(link) ?? {};
    this.#running.delete(link);
    for (const { copiedFrom } of losses) copiedFrom.add(link);
    if (owed?.since === 0n && owed.until === LATEST_STAMP && owed.by === undefined)
      this.#copied.set(link, isWhole);
    this.#unfenceIfComplete();
  }

  /** A copy could not be completed; it is begun again when the peer is there. */
  failed(link: number): void {
    const owed = this.#running.get(link)?.owed;
    this.#running.delete(link);
    if (owed !== undefined) this.#owe(link, owed);
  }

  /**
   * Copies under way from the own datacenter, or from all others: the far ones must not hold up
   * those that end the fence.
   */
  #runningLike({ datacenter }: Member): number {
    const isOwn = (member: Member): boolean => member.datacenter === this.#self.datacenter;
    const isLike = (member: Member): boolean =>
      isOwn(member) === (datacenter === this.#self.datacenter);
    return this.#partners.filter((member) => this.#running.has(member.index) && isLike(member))
      .length;
  }

  /**
   * What a peer sends to this node from a stamp on. Where there are other datacenters, it passes on
   * what comes from there, too.
   */
  #writtenBy(link: number, since: bigint): StampRange {
    const isAlone = this.#partners.every(({ datacenter }) => datacenter === this.#self.datacenter);
    return { since, until: LATEST_STAMP, by: isAlone ? link : undefined };
  }

  #owe(link: number, range: StampRange): void {
    this.#owed.set(link, spanOf(this.#owed.get(link), range)!);
  }

  #wantedOf(from: Member): StampRange | undefined {
    if (this.#fenced) return this.#copiedAsItIs(from) ? undefined : ALL;
    return this.#owed.get(from.index);
  }

  /** The losses that are to be made good from a partner now. */
  #lossesOf(link: number): Missed[] {
    if (this.#losses.size === 0 || this.#awaitsPeers()) return [];
    return [...this.#losses.values()].filter(({ copiedFrom }) => !copiedFrom.has(link));
  }

  /**
   * Whether everything was copied from a peer; one that has got its memory back since may hold more
   * now.
   */
  #copiedAsItIs({ index }: Member): boolean {
    const wasWhole = this.#copied.get(index);
    return wasWhole === true || (wasWhole === false && this.#up.get(index)?.forgetful === true);
  }

  #unfenceIfComplete(): void {
    if (!this.#fenced) return;
    let loss: Loss | undefined;
    let fromReachable = false;
    for (const set of this.#sets) {
      const others = this.#othersOf(set);
      const full = others.filter(({ index }) => this.#copied.get(index) === true).length;
      if (others.length > 0 && isMajority(full, others.length)) continue;
      if (!this.#startsFromReachable(set, others)) return;
      fromReachable = true;
      if (!others.some(({ index }) => this.#rememberLoss.has(index)) || loss === "gone") continue;
      loss = lossWhere([...others, ...set.remote.flat()].some((member) => this.#hasKept(member)));
    }
    this.#fenced = false;
    this.#hasForgotten = false;
    this.#told.clear();
    this.#rememberLoss.clear();
    this.#startedFromReachable = fromReachable;
    this.#loss = loss ?? this.#loss;
  }

  /**
   * Whether all was copied from a replica that held what it had acknowledged before this node
   * began.
   */
  #hasKept({ index }: Member): boolean {
    return this.#copied.get(index) === true && this.#up.get(index)?.startedWithUs !== true;
  }

  #othersOf({ local }: ReplicaSet): Member[] {
    return local.filter((member) => member !== this.#self);
  }

  /**
   * Whether those have told that any quorum of a range met, or the range starts from what can be
   * reached, and they have told.
   */
  #isTold(set: ReplicaSet): boolean {
    const others = this.#othersOf(set);
    const whole = others.filter(({ index }) => this.#told.get(index)?.forgetful === false).length;
    const isHeard = others.length === 0 || isMajority(whole, others.length);
    return isHeard || this.#mayStart(set, others);
  }

  /**
   * Whether most replicas of a range hold no state, or began with this node, and what can be
   * reached has been copied.
   */
  #startsFromReachable(set: ReplicaSet, others: readonly Member[]): boolean {
    if (!this.#mayStart(set, others)) return false;
    const reachable = [...others, ...set.remote.flat()].filter(({ index }) => this.#up.has(index));
    return reachable.every((member) => this.#copiedAsItIs(member));
  }

  /** Whether most replicas of a range hold no state, or began with this node. */
  #mayStart(set: ReplicaSet, others: readonly Member[]): boolean {
    const beginners = others.filter(({ index }) => {
      if (this.#ofC.has(index)) return true;
      const state = this.#up.get(index);
      return state !== undefined && (state.forgetful || state.startedWithUs);
    });
    if (!isMajority(beginners.length + 1, set.local.length)) return false;
    const elsewhere = set.remote.flat();
    const isAlone = !elsewhere.some(({ index }) => this.#up.has(index));
    // From Dynomite nodes there is nothing to wait for.
    const mayCome = elsewhere.some(({ index }) => !this.#ofC.has(index));
    return !(this.#isPatient && mayCome && isAlone);
  }
}

const lossWhere = (isKept: boolean): Loss => (isKept ? "kept" : "gone");

const ALL: StampRange = { since: 0n, until: LATEST_STAMP };
/** In the place of what a copy brings: it is not a copy of everything. */
const SOME: StampRange = { since: 1n, until: LATEST_STAMP };
