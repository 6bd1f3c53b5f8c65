/**
 * Decides what a node copies from the other replicas of its ranges, and when it may serve reads.
 * This is a pure state machine: catch-up-driver.ts reports events to it and runs its copies.
 *
 * A node that has lost the data of its last store epoch is *fenced* and copies everything. It
 * copies from a majority of the other replicas of each range. If most replicas of a range have no
 * data either, it copies from those that it can reach. Once it serves reads again, it copies from
 * the remaining replicas too.
 *
 * A node that may have missed a peer's writes because their link was down is *behind*. From every
 * other replica, as soon as that is reachable, it copies what is newer than the last write that it
 * certainly received from the peer. It keeps serving reads, because it never acknowledged what it
 * missed. If the peer returns with hints, only the writes that were in flight are copied.
 *
 * A copy from another datacenter is replaced by a comparison where possible (remote-comparisons.ts),
 * and waits for this node's turn (remote-turns.ts).
 *
 * A node that has lost its data may have acknowledged writes that it no longer knows. The other
 * replicas report their newest stamps, which bound those writes: any majority of them includes a
 * member of every quorum that this node was part of.
 */

import { type Member, type ReplicaSet, takersOf } from "../../cluster/placement/topology.ts";
import { isMajority } from "../../cluster/quorum/levels.ts";
import { LATEST_STAMP } from "../../store/kernel/kernel-ring.ts";
import { isKeeper, type PeerState } from "./peer-state.ts";

export type { PeerState } from "./peer-state.ts";

import { type StampRange, spanOf } from "../../cluster/stamps/stamp-range.ts";

/**
 * The extent of the loss if a range started while most replicas had no data, although a member
 * remembers that they once had. "kept" means that one replica holds all that it has acknowledged,
 * so only writes that never reached it are missing. "gone" means that no reachable replica does.
 */
export type Loss = "kept" | "gone";

/**
 * A copy of all records that this node replicates and that were written in a range of stamps. Of a
 * collection, it includes the elements with such stamps.
 */
export interface Copy extends StampRange {
  readonly from: Member;
}

/** The writes that a peer may have made for this node since it was lost. */
interface Missed extends StampRange {
  /** The partners from which these writes have been copied. */
  readonly copiedFrom: Set<number>;
  /** True if the peer is in another datacenter. */
  readonly isRemote: boolean;
}

/**
 * A copy in progress: the stamps that were owed, and the lost peers whose writes it also covers.
 */
interface Running {
  readonly owed: StampRange | undefined;
  readonly losses: readonly Missed[];
  /** True if the copy is only for writes that were made in other datacenters. */
  readonly isOfRemoteWrites?: boolean;
  /** True if the other replicas wait for this copy to end. */
  readonly usesTurn?: boolean;
  /** True if `owed` is only for the writes of joining members. */
  readonly isOfJoiners?: boolean;
}

/** How the writes that a partner holds are fetched. */
type Method = "copy" | "copyInTurn" | "compareInTurn" | "later";

export interface CatchUpOptions {
  /** True if the node has lost the data of its last store epoch. */
  readonly fenced: boolean;
  /**
   * Returns the limit on concurrent copies. It applies separately to this datacenter and to all
   * others together.
   */
  readonly parallel: () => number;
  /**
   * Returns true if lost peers may be about to reconnect with hints. Copies for them are delayed.
   */
  readonly awaitsPeers?: () => boolean;
  /** Returns true if comparisons can replace the copies from a partner in another datacenter. */
  readonly canCompare?: (partner: Member) => boolean;
  /** Returns true if it is this node's turn to fetch from another datacenter. */
  readonly isOwnTurn?: () => boolean;
}

export class CatchUp {
  #sets: readonly ReplicaSet[] = [];
  readonly #self: Member;
  readonly #parallel: () => number;
  readonly #awaitsPeers: () => boolean;
  readonly #canCompare: (partner: Member) => boolean;
  readonly #isOwnTurn: () => boolean;
  /** The members that share a range with this node. */
  #partners: readonly Member[] = [];
  /** The partners in other datacenters that share a moving range, which cannot be compared. */
  #moving: ReadonlySet<Member> = new Set();
  /** The partners whose last comparison failed, and from which the next attempt copies. */
  readonly #uncompared = new Set<number>();
  readonly #up = new Map<number, PeerState>();
  /** The Dynomite nodes, from which nothing can be copied. */
  readonly #dynomitePeers = new Set<number>();
  readonly #running = new Map<number, Running>();
  /**
   * The members from which everything has been copied. The value is true if the member then held
   * all that it had acknowledged.
   */
  readonly #copied = new Map<number, boolean>();
  /** The stamps that remain to be copied from each partner, including partners that are down. */
  readonly #owed = new Map<number, StampRange>();
  /** The partners whose entry in #owed may include writes that were made in this datacenter. */
  readonly #owedLocalWrites = new Set<number>();
  /** The partners whose entry in #owed is only for the writes of joining members. */
  readonly #owedOfJoiners = new Set<number>();
  /** The writes that may be missing from each disconnected peer, whether or not it is a replica. */
  readonly #losses = new Map<number, Missed>();
  /** The first state that each peer reported while it had its data, or else its latest state. */
  readonly #reportedStates = new Map<number, PeerState>();
  /**
   * The peers that knew this node under a store epoch that it has lost. Each reports that only
   * once, because it then learns the current epoch.
   */
  readonly #rememberLoss = new Set<number>();
  /** True if this node has lost its data and has not recovered it yet. */
  #hasForgotten: boolean;
  #awaitsOtherDatacenters: boolean;
  #fenced: boolean;
  #loss: Loss | undefined;
  #startedFromReachable = false;

  /** `sets` are all replica sets of the ring. */
  constructor(self: Member, sets: readonly ReplicaSet[], options: CatchUpOptions) {
    this.#self = self;
    this.#parallel = options.parallel;
    this.#awaitsPeers = options.awaitsPeers ?? (() => false);
    this.#canCompare = options.canCompare ?? (() => false);
    this.#isOwnTurn = options.isOwnTurn ?? (() => true);
    this.#fenced = options.fenced;
    this.#hasForgotten = options.fenced;
    this.#awaitsOtherDatacenters = true;
    this.#share(sets);
    if (this.#fenced) this.mayLack(0n);
    this.#unfenceIfComplete();
  }

  /** Switches to the replica sets of a new topology. A fenced node restarts its copies. */
  setSets(sets: readonly ReplicaSet[]): void {
    this.#share(sets);
    // A change of the topology interrupts comparisons, which will work again afterwards.
    this.#uncompared.clear();
    if (!this.#fenced) return;
    this.#copied.clear();
    for (const link of this.#running.keys()) this.#running.set(link, { owed: SOME, losses: [] });
    this.#unfenceIfComplete();
  }

  /**
   * Determines the partners, which receive the same writes as this node, and the sets for which it
   * serves reads. Only those sets matter for the fence.
   */
  #share(sets: readonly ReplicaSet[]): void {
    const self = this.#self;
    this.#sets = sets.filter((set) => set.local.includes(self));
    const taken = sets.filter((set) => takersOf(set).includes(self));
    this.#moving = new Set(taken.flatMap(({ beside, remote }) => (beside ? remote.flat() : [])));
    const partners = new Set(
      taken
        .flatMap((set) => [...takersOf(set), ...set.remote.flat()])
        .filter((member) => member !== self),
    );
    this.#partners = [...partners].sort((a, b) => a.index - b.index);
  }

  /** The members that share a range with this node. */
  get partners(): readonly Member[] {
    return this.#partners;
  }

  /**
   * True if this node has lost its data and has not recovered it yet. False if it is fenced only
   * because others had to drop writes for it.
   */
  get isForgetful(): boolean {
    return this.#hasForgotten;
  }

  /** True if this node accepts writes, but serves no reads and counts in no read quorum. */
  get fenced(): boolean {
    return this.#fenced;
  }

  /**
   * The newest stamp that this node may have acknowledged and lost. It is 0n if nothing was lost,
   * and undefined until enough replicas have reported their stamps.
   */
  get forgotten(): bigint | undefined {
    if (!this.#hasForgotten) return 0n;
    if (!this.#sets.every((set) => this.#isTold(set))) return undefined;
    return [...this.#reportedStates.values()].reduce(
      (most, { stamp }) => (stamp > most ? stamp : most),
      0n,
    );
  }

  /** True if a copy is in progress or waiting to start. */
  get busy(): boolean {
    if (this.#fenced || this.#running.size > 0) return true;
    return this.#partners.some(
      (from) => this.#copiesFrom(from.index) && this.#methodFor(from) !== "later",
    );
  }

  /** True if a copy that needs no turn is in progress or waiting to start. */
  get copying(): boolean {
    return (
      [...this.#running.values()].some(({ usesTurn }) => !usesTurn) || this.#due("copy").length > 0
    );
  }

  /** True if a transfer is using this node's turn, or is waiting for it. */
  get wantsTurn(): boolean {
    return this.#usesTurn || this.#due("compareInTurn").length + this.#due("copyInTurn").length > 0;
  }

  get #usesTurn(): boolean {
    return [...this.#running.values()].some(({ usesTurn }) => usesTurn);
  }

  /** True if a copy of writes that were made in this datacenter is in progress or waiting to start. */
  get busyLocally(): boolean {
    return this.#partners.some(({ index, datacenter }) => {
      if (datacenter !== this.#self.datacenter) return false;
      const running = this.#running.get(index);
      if (running !== undefined && !running.isOfRemoteWrites) return true;
      return this.#up.has(index) && this.#lacksLocalWrites(index);
    });
  }

  #lacksLocalWrites(link: number): boolean {
    return (
      this.#owedLocalWrites.has(link) || this.#lossesOf(link).some(({ isRemote }) => !isRemote)
    );
  }

  /** Returns true if a copy from a partner is in progress or due, even if the partner is down. */
  awaitsCopyFrom(link: number): boolean {
    return this.#running.has(link) || this.#owed.has(link) || this.#lossesOf(link).length > 0;
  }

  #copiesFrom(link: number): boolean {
    return this.#up.has(link) ? this.awaitsCopyFrom(link) : this.#running.has(link);
  }

  /** The oldest stamp that is being copied or remains to be copied. Undefined if there is none. */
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

  /** Undefined unless a range is known to have started without its data. */
  get loss(): Loss | undefined {
    return this.#loss;
  }

  /** True if this node began to serve reads while most replicas of a range had no data. */
  get startedFromReachable(): boolean {
    return this.#startedFromReachable;
  }

  /** Records that a peer is reachable, or has reported a new state. */
  peerUp(link: number, state: PeerState): void {
    this.#dynomitePeers.delete(link);
    this.#up.set(link, state);
    const remembersMore = state.remembersLoss && state.stamp > 0n;
    if (remembersMore && this.#hasForgotten) this.#rememberLoss.add(link);
    // The range has started without this peer, which remembers earlier data.
    else if (remembersMore && this.#startedFromReachable) this.#loss = lossWhere(isKeeper(state));
    if (this.#hasForgotten && this.#reportedStates.get(link)?.forgetful !== false)
      this.#reportedStates.set(link, state);
    this.#unfenceIfComplete();
  }

  /** Records that a peer is a Dynomite node, until peerUp() is called for it. */
  peerIsOfC(link: number): void {
    this.#up.delete(link);
    this.#dynomitePeers.add(link);
    this.#unfenceIfComplete();
  }

  peerDown(link: number): void {
    this.#uncompared.delete(link);
    this.#up.delete(link);
  }

  /** Records that a peer is disconnected, so its writes from `since` on may not arrive. */
  peerLost(link: number, since: bigint, isRemote = false): void {
    const before = this.#losses.get(link)?.since;
    const oldest = before !== undefined && before < since ? before : since;
    this.#losses.set(link, { ...this.#writtenBy(link, oldest), copiedFrom: new Set(), isRemote });
  }

  /**
   * Records that a lost peer has returned, and returns the stamp from which its writes may be
   * missing. The caller passes whatever the peer's hints do not cover to mayLack().
   */
  peerFound(link: number): bigint | undefined {
    const since = this.#losses.get(link)?.since;
    this.#losses.delete(link);
    return since;
  }

  /** If a peer is lost, schedules another copy of its writes up to a stamp from every partner. */
  copyLostAgain(link: number, until: bigint): void {
    const lost = this.#losses.get(link);
    if (lost === undefined) return;
    const { since, by, isRemote } = lost;
    for (const { index } of this.#partners) this.#owe(index, { since, until, by }, isRemote);
  }

  /**
   * Forgets the members that have left the cluster. Nothing can be copied from them. Their own writes
   * must first have been copied from every partner, and departed-writers.ts repeats that copy.
   */
  forgetDeparted(isMember: (link: number) => boolean): void {
    for (const [link, { copiedFrom }] of this.#losses) {
      if (isMember(link)) continue;
      if (this.#partners.every(({ index }) => copiedFrom.has(index))) this.#losses.delete(link);
    }
    for (const link of this.#owed.keys()) {
      if (isMember(link)) continue;
      this.#owed.delete(link);
      this.#owedLocalWrites.delete(link);
      this.#owedOfJoiners.delete(link);
    }
  }

  /**
   * Stops waiting for other datacenters. A range whose replicas mostly have no data then starts
   * without them.
   */
  stopWaiting(): void {
    this.#awaitsOtherDatacenters = false;
    this.#unfenceIfComplete();
  }

  /**
   * Records that this node has lost its data while running. That may include what the copies in
   * progress have brought.
   */
  lose(): void {
    this.#hasForgotten = true;
    this.#loss = undefined;
    this.#reportedStates.clear();
    for (const link of this.#running.keys()) this.#running.set(link, { owed: SOME, losses: [] });
    // The data with which the others started together with this node is lost too.
    for (const [link, state] of this.#up) {
      this.#up.set(link, { ...state, startedWithUs: false });
      if (state.stamp > 0n) this.#rememberLoss.add(link);
    }
    this.fence();
  }

  /** Fences this node, which then copies everything again. */
  fence(): void {
    this.#fenced = true;
    this.#copied.clear();
    this.mayLack(0n);
    this.#unfenceIfComplete();
  }

  /**
   * Records that writes with stamps from `since` to `until` may be missing. With `datacenter`, they
   * are copied only from that datacenter.
   */
  mayLack(since: bigint, datacenter?: string, until: bigint = LATEST_STAMP): void {
    // No write has the stamp 0.
    if (until < since || until === 0n) return;
    for (const partner of this.#partners) {
      if (datacenter === undefined || partner.datacenter === datacenter) {
        this.#owe(partner.index, { since, until });
      }
    }
  }

  /**
   * Records that a peer's writes from `since` on may be missing. They are copied from `holders`,
   * by default from all replicas.
   */
  mayLackOf(link: number, since: bigint, holders = this.#partners): void {
    for (const { index } of holders) this.#owe(index, this.#writtenBy(link, since));
  }

  /** Records that `holders` may have writes of other datacenters, from `since` on, that are missing. */
  mayLackRemote(since: bigint, holders: readonly Member[]): void {
    for (const { index } of holders) this.#owe(index, { since, until: LATEST_STAMP }, true);
  }

  /**
   * Records that `holders` in other datacenters may have writes of a joining member, from `since` on,
   * that are missing. They are fetched when the ranges have moved and can be compared again.
   */
  mayLackOfJoiner(since: bigint, holders: readonly Member[]): void {
    for (const { index } of holders) this.#owe(index, { since, until: LATEST_STAMP }, true, true);
  }

  /** Returns the copies to start now. Each must be ended with copied() or failed(). */
  begin(): Copy[] {
    const copies: Copy[] = [];
    const parallel = this.#parallel();
    for (const from of this.#due("copy")) {
      if (this.#runningLike(from) < parallel) copies.push(this.#start(from, false));
    }
    const inTurn = this.#startInTurn("copyInTurn");
    return inTurn === undefined ? copies : [...copies, inTurn];
  }

  /** Returns the copy to replace by a comparison now. It ends with copied() or comparisonFailed(). */
  beginComparison(): Copy | undefined {
    return this.#startInTurn("compareInTurn");
  }

  #startInTurn(method: Method): Copy | undefined {
    // A copy in progress may bring the same data.
    if (this.#running.size > 0) return undefined;
    const [from] = this.#due(method);
    return from !== undefined && this.#isOwnTurn() ? this.#start(from, true) : undefined;
  }

  /** Returns the reachable partners from which writes remain to be fetched by a method. */
  #due(method: Method): Member[] {
    return this.#partners.filter(
      (from) =>
        this.#up.has(from.index) &&
        !this.#running.has(from.index) &&
        (this.#wantedOf(from) !== undefined || this.#lossesOf(from.index).length > 0) &&
        this.#methodFor(from) === method,
    );
  }

  #start(from: Member, usesTurn: boolean): Copy {
    const { index } = from;
    const owed = this.#wantedOf(from);
    const losses = this.#lossesOf(index);
    const isOfRemoteWrites = !this.#lacksLocalWrites(index);
    const isOfJoiners = this.#owedOfJoiners.delete(index) && !this.#fenced;
    this.#running.set(index, { owed, losses, isOfRemoteWrites, usesTurn, isOfJoiners });
    this.#owed.delete(index);
    this.#owedLocalWrites.delete(index);
    this.#uncompared.delete(index);
    const { since, until, by } = spanOf(owed, ...losses)!;
    return { from, since, until, by };
  }

  #methodFor(from: Member): Method {
    if (!this.#canCompare(from)) return "copy";
    const isFencedThere = this.#up.get(from.index)?.fenced === true;
    const isMoving = this.#moving.has(from);
    const best = isMoving || this.#uncompared.has(from.index) ? "copyInTurn" : "compareInTurn";
    if (!this.#fenced) {
      // This node has its ranges, or receives them with the move. A full copy would repeat them.
      const isRepeated = this.#owed.get(from.index)?.since === 0n;
      const isOfJoiners =
        this.#owedOfJoiners.has(from.index) && this.#lossesOf(from.index).length === 0;
      return isFencedThere || (isMoving && (isRepeated || isOfJoiners)) ? "later" : best;
    }
    const shared = this.#sets.filter(({ remote }) => remote.flat().includes(from));
    // The fence depends on another datacenter only if most replicas in this one have no data.
    if (!shared.some((set) => this.#mayStart(set, this.#othersOf(set)))) return "later";
    if (isFencedThere) return "copy";
    const isFilled = ({ local, remote }: ReplicaSet) =>
      [...local, ...remote.flat()].some(({ index }) => this.#copied.get(index) === true);
    return shared.every(isFilled) ? best : "copyInTurn";
  }

  /** Returns true if a peer is reachable and holds all that it has acknowledged. */
  remembers(link: number): boolean {
    return this.#up.get(link)?.forgetful === false;
  }

  /** Records a completed copy. `isWhole` is the result of remembers() when the copy started. */
  copied(link: number, isWhole: boolean): void {
    const { owed, losses = [] } = this.#running.get(link) ?? {};
    this.#running.delete(link);
    for (const { copiedFrom } of losses) copiedFrom.add(link);
    if (owed?.since === 0n && owed.until === LATEST_STAMP && owed.by === undefined)
      this.#copied.set(link, isWhole);
    this.#unfenceIfComplete();
  }

  /** Records a failed copy, which is retried when the peer is reachable. */
  failed(link: number): void {
    const { owed, isOfRemoteWrites, isOfJoiners } = this.#running.get(link) ?? {};
    this.#running.delete(link);
    if (owed !== undefined) this.#owe(link, owed, isOfRemoteWrites, isOfJoiners);
  }

  /** Records a failed comparison. If the partner is still connected, a copy replaces it. */
  comparisonFailed(link: number): void {
    this.failed(link);
    if (this.#up.has(link)) this.#uncompared.add(link);
  }

  /**
   * Counts the running copies from this datacenter or from the others, depending on where a member
   * is. Slow remote copies must not delay the local ones, which end the fence.
   */
  #runningLike({ datacenter }: Member): number {
    const isOwn = (member: Member): boolean => member.datacenter === this.#self.datacenter;
    const isLike = (member: Member): boolean =>
      isOwn(member) === (datacenter === this.#self.datacenter);
    return this.#partners.filter((member) => this.#running.has(member.index) && isLike(member))
      .length;
  }

  /**
   * Describes a peer's writes from a stamp on. With several datacenters, those may have any
   * member's stamp, because the peer forwards remote writes.
   */
  #writtenBy(link: number, since: bigint): StampRange {
    const isAlone = this.#partners.every(({ datacenter }) => datacenter === this.#self.datacenter);
    return { since, until: LATEST_STAMP, by: isAlone ? link : undefined };
  }

  #owe(link: number, range: StampRange, isOfRemoteWrites = false, isOfJoiners = false): void {
    if (!isOfJoiners) this.#owedOfJoiners.delete(link);
    else if (!this.#owed.has(link)) this.#owedOfJoiners.add(link);
    if (!isOfRemoteWrites) this.#owedLocalWrites.add(link);
    this.#owed.set(link, spanOf(this.#owed.get(link), range)!);
  }

  #wantedOf(from: Member): StampRange | undefined {
    if (this.#fenced) return this.#copiedAsItIs(from) ? undefined : ALL;
    return this.#owed.get(from.index);
  }

  /** Returns the missed writes of lost peers that should be copied from a partner now. */
  #lossesOf(link: number): Missed[] {
    if (this.#losses.size === 0 || this.#awaitsPeers()) return [];
    return [...this.#losses.values()].filter(({ copiedFrom }) => !copiedFrom.has(link));
  }

  /**
   * Returns true if everything has been copied from a peer. A peer that has recovered its data
   * since must be copied again.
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
    this.#reportedStates.clear();
    this.#rememberLoss.clear();
    this.#startedFromReachable = fromReachable;
    this.#loss = loss ?? this.#loss;
  }

  /**
   * Returns true if everything was copied from a replica that still had its data from before this
   * node started.
   */
  #hasKept({ index }: Member): boolean {
    return this.#copied.get(index) === true && this.#up.get(index)?.startedWithUs !== true;
  }

  #othersOf({ local }: ReplicaSet): Member[] {
    return local.filter((member) => member !== this.#self);
  }

  /**
   * Returns true if the replicas that have reported their stamps overlap every quorum of a range,
   * or if the range may start from the reachable replicas.
   */
  #isTold(set: ReplicaSet): boolean {
    const others = this.#othersOf(set);
    const whole = others.filter(
      ({ index }) => this.#reportedStates.get(index)?.forgetful === false,
    ).length;
    const isHeard = others.length === 0 || isMajority(whole, others.length);
    return isHeard || this.#mayStart(set, others);
  }

  /**
   * Returns true if a range may start from the reachable replicas, and all of those have been
   * copied.
   */
  #startsFromReachable(set: ReplicaSet, others: readonly Member[]): boolean {
    if (!this.#mayStart(set, others)) return false;
    const reachable = [...others, ...set.remote.flat()].filter(({ index }) => this.#up.has(index));
    return reachable.every((member) => this.#copiedAsItIs(member));
  }

  /** Returns true if most replicas of a range have no data, or started together with this node. */
  #mayStart(set: ReplicaSet, others: readonly Member[]): boolean {
    const beginners = others.filter(({ index }) => {
      if (this.#dynomitePeers.has(index)) return true;
      const state = this.#up.get(index);
      return state !== undefined && (state.forgetful || state.startedWithUs);
    });
    if (!isMajority(beginners.length + 1, set.local.length)) return false;
    const elsewhere = set.remote.flat();
    const isAlone = !elsewhere.some(({ index }) => this.#up.has(index));
    // Dynomite nodes have nothing to copy, so they are not awaited.
    const mayCome = elsewhere.some(({ index }) => !this.#dynomitePeers.has(index));
    return !(this.#awaitsOtherDatacenters && mayCome && isAlone);
  }
}

const lossWhere = (isKept: boolean): Loss => (isKept ? "kept" : "gone");

const ALL: StampRange = { since: 0n, until: LATEST_STAMP };
/** Replaces the stamps of a running copy so that it no longer counts as a full copy. */
const SOME: StampRange = { since: 1n, until: LATEST_STAMP };
