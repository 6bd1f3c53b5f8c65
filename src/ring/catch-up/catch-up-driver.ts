/**
 * Drives the CatchUp state machine. It reports events to it (peers that connect and disconnect,
 * missed writes that they announce, refused stamps, completed copies) and runs the copies that it
 * asks for.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { NodeState } from "../../cluster/peers/node-state.ts";
import type { Peer, Peers } from "../../cluster/peers/peers.ts";
import { memberName } from "../../cluster/placement/member.ts";
import type { Member, ReplicaSet } from "../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../cluster/ring-api.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { evictsAnyKey, isFull } from "../../store/fullness.ts";
import { NOT_TOLD, RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import type { WindowOf } from "../transfer/page-windows.ts";
import { CatchUp, type Copy, type Loss } from "./catch-up.ts";
import { Copies, type RecordPages } from "./copies.ts";
import { DepartedWriters } from "./departed-writers.ts";
import { EmbeddedPages } from "./embedded-pages.ts";
import { decodeMissed } from "./missed-message.ts";
import { oldestOf } from "./oldest.ts";
import { RefusedWrites } from "./refused-writes.ts";
import { type RangeComparer, RemoteComparisons } from "./remote-comparisons.ts";
import { RemoteTurns } from "./remote-turns.ts";
import { RemovalCopies } from "./removal-copies.ts";

export interface CatchingUpParts {
  readonly ring: RingPort;
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  readonly peers: Peers;
  readonly windowOf: WindowOf;
  /** The records of the backend. If undefined, those of the embedded store are used. */
  readonly pages: RecordPages | undefined;
  /** True if copying is impossible, so this node serves the data that it has. */
  readonly isOff: boolean;
  /** Returns true if copied records can be stored now. By default, they always can. */
  readonly takesRecords?: () => boolean;
  /**
   * The oldest stamp that may be missing from the data of this node's previous process. Undefined
   * if anything may be missing.
   */
  readonly hintsSince: bigint | undefined;
  /** Reports that new records with this stamp or later have come from another datacenter. */
  brought(oldest: bigint): void;
  /** Reports that this node has become fenced or unfenced. */
  changed(fenced: boolean): void;
  /** Returns undefined if ranges cannot be compared, as in a cache or in proxy mode. */
  comparer(): RangeComparer | undefined;
  /** Returns true if this node has undelivered writes for a member. */
  isOwed(member: Member): boolean;
  /** Returns the oldest stamp of the writes that have arrived and are waiting for their values. */
  waitingSince?(): bigint | undefined;
  /** Sends this node's state to its peers. */
  announce(): void;
}

/**
 * The timeout for a page of a range copy and similar requests, in ms. As long as the link is open,
 * the answer will come, and a retry would only lengthen the queue.
 */
export const PATIENT_MS = 600_000;
/** The interval at which records whose stamps were refused are copied again, in ms. */
export const REFUSED_RETRY_MS = 5000;
/**
 * Once one peer has reconnected, the others get this long, in ms, on top of the reconnect delay and
 * the dial timeout.
 */
const REUNION_SLACK_MS = 1000;
/** A link has a backlog if its lag exceeds its round-trip time by this much, in ms. */
const BACKLOG_MS = 500;

export class CatchingUp {
  readonly #parts: CatchingUpParts;
  readonly #catchUp: CatchUp;
  readonly #copies: Copies;
  readonly #departed: DepartedWriters;
  /** The source and destination of copied pages. */
  readonly pages: RecordPages;
  readonly comparisons: RemoteComparisons;
  readonly turns: RemoteTurns;
  readonly refusals: RefusedWrites;
  readonly removals: RemovalCopies;
  #stopped = false;
  #startedWith: readonly string[] = [];
  /**
   * The oldest refused stamp that has not been copied again, the kernel's count of refusals, and
   * the time of the next attempt.
   */
  #refused: bigint | undefined;
  #refusedCount = 0;
  #refusedRetryAt = 0;
  /** A stamp before the writes that this node could not store, until it has copied them. */
  #unstoredSince: bigint | undefined;
  /** RefusedWrites.count at the previous tick. */
  #seenRefusals: number;
  /** The longest request timeout that has been configured since this node started, in ms. */
  #longestTimeoutMs: number;
  /** When this node started, in ms of Runtime.monotonic(). */
  readonly #startedAt: number;
  /** When the latest session opened, in ms of Runtime.monotonic(). */
  #openedAt = Number.NEGATIVE_INFINITY;
  /** True if a search or WAIT has needed the writes of lost peers since the latest session opened. */
  #isHurried = false;
  /**
   * The connected peers that have not reported their hints for this node yet. The value is a stamp
   * that precedes all writes that were in flight when the previous session closed.
   */
  readonly #greeted = new Map<number, bigint>();
  /**
   * The peers whose last session closed before they reported their hints. Their next report does
   * not cover the earlier gap.
   */
  readonly #unheard = new Set<number>();
  /**
   * For each peer, when a copy of its writes was last scheduled from all replicas, and from single
   * replicas after that. The times are in ms of Runtime.monotonic().
   */
  readonly #scheduledAt = new Map<number, { all: number; single: Map<number, number> }>();
  /** The peers whose writes this node may have missed since it last had nothing to copy. */
  readonly #missedFrom = new Set<number>();
  #lossSaid: Loss | undefined;
  #wasFenced = true;
  #forgotten = 0n;

  constructor(parts: CatchingUpParts) {
    const { ring, store, settings, log } = parts;
    this.#parts = parts;
    this.#longestTimeoutMs = settings.get("requestTimeoutMs");
    this.#startedAt = parts.runtime.monotonic();
    this.#catchUp = new CatchUp(ring.topology.self, ring.sets, {
      fenced: !parts.isOff && parts.hintsSince === undefined,
      parallel: () => settings.get("copyParallel"),
      awaitsPeers: () => this.#defersCopies,
      canCompare: (partner) => this.comparisons.supports(partner),
      isOwnTurn: () => this.turns.isOwnTurn,
    });
    this.#departed = new DepartedWriters({
      ...parts,
      catchUp: this.#catchUp,
      stampAfterNow: () => this.#stampAfterNow(),
    });
    this.comparisons = new RemoteComparisons({ ...parts, timeoutMs: PATIENT_MS });
    this.turns = new RemoteTurns({
      ...parts,
      isPartner: (member) => this.#catchUp.partners.includes(member),
    });
    // The other members may have stored hints for what they have written since.
    const { hintsSince } = parts;
    if (hintsSince !== undefined) {
      for (const { member } of parts.peers.all) this.#lost(member, hintsSince);
    }
    this.pages =
      parts.pages ??
      new EmbeddedPages({
        ring,
        store,
        pageBytes: () => settings.get("copyPageBytes"),
        refused: (stamp) => this.noteRefusedStamp(stamp),
      });
    this.#copies = new Copies({
      ring,
      log,
      runtime: parts.runtime,
      peers: parts.peers,
      windowOf: parts.windowOf,
      pages: this.pages,
      catchUp: this.#catchUp,
      timeoutMs: PATIENT_MS,
      brought: (oldest) => parts.brought(oldest),
      refused: (stamp) => this.noteRefusedStamp(stamp),
      changed: () => this.#considerFence(),
    });
    this.refusals = new RefusedWrites({
      ...parts,
      copies: this.#copies,
      retryMs: REFUSED_RETRY_MS,
      partners: () => this.#catchUp.partners,
    });
    this.removals = new RemovalCopies({
      ...parts,
      copies: this.#copies,
      partners: () => this.#catchUp.partners,
    });
    // The previous process may have refused writes. A cache would have to copy all of its keys.
    if (hintsSince !== undefined && !settings.get("cache")) this.refusals.note();
    this.#seenRefusals = this.refusals.count;
    settings.onChange("maxMemoryBytes", () => this.#copies.resume());
    store.onRefusal(() => this.#copies.resume());
    ring.onRequest(REQUEST_KIND.missed, ({ link, body }) => this.#missed(link, body));
    settings.onChange("requestTimeoutMs", (timeoutMs) => {
      this.#longestTimeoutMs = Math.max(this.#longestTimeoutMs, timeoutMs);
    });
    settings.onChange("copyParallel", () => this.begin());
    this.#considerForgotten();
  }

  /**
   * True if this node may lack data that it has acknowledged. It accepts writes but serves no
   * reads.
   */
  get isFenced(): boolean {
    return this.#catchUp.fenced;
  }

  /** True if this node has lost its data and has not recovered it yet. */
  get isForgetful(): boolean {
    return this.#catchUp.isForgetful;
  }

  /** See RingPort.forgotten. The kernel has the same value. */
  get forgotten(): bigint {
    return this.#forgotten;
  }

  /** True if a copy is in progress or waiting to start. */
  get isBusy(): boolean {
    return this.#catchUp.busy;
  }

  /** True if this node may lack writes that its memory or its disk could not store. */
  get lacksUnstored(): boolean {
    return this.#unstoredSince !== undefined;
  }

  /** True if this node has no memory for new writes, or for those that it lacks. */
  get isOutOfMemory(): boolean {
    const isStuck = this.#copies.hasOverflowed && (this.lacksUnstored || this.isBusy);
    return isStuck || isFull(this.#parts.store);
  }

  /** Returns true if this node lacks writes that it has refused, or whose copy did not fit. */
  lacksStorage(): boolean {
    if (this.refusals.count !== this.#seenRefusals) this.considerRefused();
    return this.lacksUnstored || (this.#copies.hasOverflowed && this.isBusy);
  }

  /** True if a peer has writes for this node that it has yet to deliver or to report. */
  get awaitsHints(): boolean {
    return this.#parts.peers.open.some(({ state }) => state?.missed !== undefined);
  }

  /** True if the copy of a refused write may still be due or in progress. */
  get awaitsRefused(): boolean {
    return this.#refused !== undefined || this.#catchUp.busy || this.#catchUp.wantsTurn;
  }

  /** True if missed writes are on their way to this node, as copies or as hints. */
  get isBehind(): boolean {
    return this.#catchUp.copying || this.awaitsHints;
  }

  /** True if a peer has connected so recently that the disconnected peers may follow. */
  get #isReuniting(): boolean {
    const { runtime, settings } = this.#parts;
    const waitMs =
      settings.get("reconnectMaxMs") + settings.get("dialTimeoutMs") + REUNION_SLACK_MS;
    return runtime.monotonic() - this.#openedAt < waitMs;
  }

  /** True while the writes of lost peers are not copied, because those peers may bring hints. */
  get #defersCopies(): boolean {
    return this.#isReuniting && !this.#isHurried;
  }

  /** See NodeState.hasBacklog. A peer that is about to reconnect may bring hints. */
  get #hasBacklog(): boolean {
    const { peers, isOwed } = this.#parts;
    return peers.all.some(({ member, session }) => {
      if (session === undefined) return this.#isReuniting;
      return (
        this.#isRemote(member) &&
        (isOwed(member) || session.lagMs > (session.rttMs ?? 0) + BACKLOG_MS)
      );
    });
  }

  #isRemote({ datacenter }: Member): boolean {
    return datacenter !== this.#parts.ring.topology.self.datacenter;
  }

  #lost(member: Member, since: bigint): void {
    this.#missedFrom.add(member.index);
    this.#catchUp.peerLost(member.index, since, this.#isRemote(member));
  }

  /** The oldest stamp that this node may lack. */
  get lacksSince(): bigint {
    const keptForIt = this.#parts.peers.all.map(({ state }) => state?.missed);
    const unapplied = oldestOf(this.#refused, this.#parts.waitingSince?.());
    return keptForIt.reduce<bigint>(
      (oldest, missed) => oldestOf(oldest, missed)!,
      oldestOf(
        this.stampBefore(0),
        this.#catchUp.lacksSince,
        this.#unstoredSince,
        unapplied && this.#before(unapplied),
      )!,
    );
  }

  /**
   * The epochs of the members, including this node, with which it started when most replicas had no
   * data.
   */
  get startedWith(): readonly string[] {
    return this.#startedWith;
  }

  /** The number of records copied from other members, and of pages served to them. */
  get copiedRecords(): number {
    return this.#copies.records;
  }

  get servedPages(): number {
    return this.#copies.pagesServed;
  }

  /** Switches to the replica sets of a new topology. */
  setSets(sets: readonly ReplicaSet[]): void {
    this.#catchUp.setSets(sets);
    this.#departed.update();
    this.#considerFence();
  }

  /**
   * Copies the writes of lost peers now, instead of waiting for those peers to reconnect. Returns
   * true while writes that this node has missed are on their way from its own datacenter.
   */
  hurry(): boolean {
    const { ring, peers } = this.#parts;
    this.#beginDeferred();
    const hasHints = ({ member, state }: Peer) =>
      state?.missed !== undefined && member.datacenter === ring.topology.self.datacenter;
    return this.#catchUp.busyLocally || peers.open.some(hasHints);
  }

  /** Returns the latest time at which a member's write may have arrived, as in Peer.heardAt. */
  heardAt({ index }: Member): number {
    return this.#parts.peers.of(index)?.heardAt ?? this.#startedAt;
  }

  /**
   * Copies the writes that `holder` has received from `writer` until `heardAt`, in ms of
   * Runtime.monotonic(), unless a copy that was scheduled after that time covers them.
   */
  copyFrom(holder: Member, { index: writer }: Member, heardAt: number): void {
    const { peers, runtime, hintsSince } = this.#parts;
    const scheduledAt = this.#scheduledAt.get(writer) ?? {
      all: this.#startedAt,
      single: new Map(),
    };
    if (heardAt < (scheduledAt.single.get(holder.index) ?? scheduledAt.all)) return;
    const now = runtime.monotonic();
    scheduledAt.single.set(holder.index, now);
    this.#scheduledAt.set(writer, scheduledAt);
    const state = peers.of(writer)?.state;
    const sinceStart = hintsSince ?? this.stampBefore(now - this.#startedAt);
    this.#catchUp.mayLackOf(writer, state === undefined ? sinceStart : this.#upTo(state), [holder]);
  }

  /** Returns true if a copy from a member is in progress or due. */
  isCopyingFrom({ index }: Member): boolean {
    return this.#catchUp.awaitsCopyFrom(index);
  }

  /** Starts all scheduled copies, and returns true until those from a member are complete. */
  awaitsCopyFrom({ index }: Member): boolean {
    this.#beginDeferred();
    return this.#catchUp.awaitsCopyFrom(index);
  }

  /**
   * Returns true until this node has copied the writes that it may have missed from the given
   * peers, and starts those copies. `areRemote` is true for writes from another datacenter. A fenced
   * node returns false, because it receives and passes on new writes while it copies the older ones.
   */
  mayLackWritesOf(links: readonly number[], areRemote: boolean): boolean {
    if (this.isFenced || !links.some((link) => this.#missedFrom.has(link))) return false;
    this.#beginDeferred();
    return areRemote ? this.#catchUp.busy : this.#catchUp.busyLocally;
  }

  #beginDeferred(): void {
    this.#isHurried = true;
    this.begin();
  }

  /** Starts the copies that are due. */
  begin(): void {
    if (this.#stopped || this.#parts.takesRecords?.() === false) return;
    const { topology } = this.#parts.ring;
    this.#catchUp.forgetDeparted((link) => topology.memberAt(link) !== undefined);
    if (this.#missedFrom.size > 0 && !this.#defersCopies && !this.isBusy) this.#missedFrom.clear();
    const { isOn } = this.comparisons;
    const { isPaused } = this.#copies;
    this.turns.update(isOn && !isPaused && this.#catchUp.wantsTurn, isOn && this.#hasBacklog);
    if (isPaused) return;
    this.#copies.begin();
    const copy = this.#catchUp.beginComparison();
    if (copy !== undefined) void this.#compare(copy);
  }

  async #compare(copy: Copy): Promise<void> {
    const { index } = copy.from;
    const isWhole = this.#catchUp.remembers(index);
    const { sets } = this.#parts.ring;
    const isEqual = await this.comparisons.run(copy, copy.since + this.#slack);
    if (this.#stopped) return;
    if (isEqual) this.#catchUp.copied(index, isWhole);
    else {
      // A comparison that a change of the topology has interrupted is repeated, not replaced.
      if (sets === this.#parts.ring.sets) this.#catchUp.comparisonFailed(index);
      else this.#catchUp.failed(index);
      this.turns.leave();
    }
    this.#considerFence();
    this.begin();
  }

  stop(): void {
    this.#stopped = true;
    this.#copies.stop();
  }

  /** Stops waiting for members of other datacenters to connect. */
  stopWaiting(): void {
    this.#catchUp.stopWaiting();
    this.#considerFence();
  }

  /** Handles a status report from a peer. */
  heard({ member }: Peer, state: NodeState): void {
    const { topology, epoch } = this.#parts.ring;
    const { self } = topology;
    if (this.#greeted.has(member.index)) this.#found(member, state);
    const knownEpoch = state.known[self.index];
    this.#catchUp.peerUp(member.index, {
      forgetful: state.forgetful,
      fenced: state.fenced,
      remembersLoss: knownEpoch !== undefined && knownEpoch !== epoch,
      startedWithUs: state.startedWith.includes(epoch),
      stamp: state.stamp,
    });
    if (state.brought !== undefined && member.datacenter === self.datacenter) {
      const neighbours = this.#catchUp.partners.filter((partner) => !this.#isRemote(partner));
      this.#catchUp.mayLackRemote(state.brought, neighbours);
      this.#missedFrom.add(member.index);
    }
    this.#considerFence();
  }

  /**
   * Handles a new session. `state` is from the peer's hello. `before` is its last state in the
   * previous session, or undefined if there was none.
   */
  opened({ member }: Peer, state: NodeState, before: NodeState | undefined): void {
    const { self } = this.#parts.ring.topology;
    // Writes that another datacenter has dropped never counted on this node's acknowledgement, so
    // they need a copy but no fence.
    if (state.dropped.includes(self.index) && member.datacenter === self.datacenter) {
      this.#fence(`${memberName(member)} had to drop writes for this node`);
    }
    this.#openedAt = this.#parts.runtime.monotonic();
    this.#isHurried = false;
    // The peer's writes from before this session may have reached other replicas after those served
    // their copy to this node.
    const since = before === undefined ? this.#sinceStart(state) : this.#upTo(before);
    this.#lost(member, since);
    const wasUnheard = this.#unheard.delete(member.index);
    const heardUpTo = before === undefined ? this.#parts.hintsSince : this.#before(before.stamp);
    if (heardUpTo === undefined || wasUnheard || this.isFenced) this.#lacksAll(member);
    else this.#greeted.set(member.index, heardUpTo);
  }

  /**
   * Handles a peer's first report of its hints in a session. Whatever the hints do not cover is
   * copied from all replicas.
   */
  #found(member: Member, { kept }: NodeState): void {
    const link = member.index;
    const unsent = this.#greeted.get(link)!;
    this.#greeted.delete(link);
    if (kept?.epoch !== this.#parts.ring.epoch) {
      this.#lacksAll(member);
      return;
    }
    // The peer still has the hints that it stored earlier.
    this.#catchUp.peerFound(link);
    this.#catchUp.mayLack(unsent, undefined, kept.stamp);
  }

  /** Schedules a copy of everything that a reconnected peer has written since it was lost. */
  #lacksAll(member: Member): void {
    const since = this.#catchUp.peerFound(member.index);
    if (since === undefined) return;
    let { partners } = this.#catchUp;
    if (this.#isJoining(member)) {
      this.#catchUp.mayLackOfJoiner(
        since,
        partners.filter((one) => this.#isRemote(one)),
      );
      partners = partners.filter((one) => !this.#isRemote(one));
    }
    if (!this.#isRemote(member)) {
      this.#catchUp.mayLackOf(member.index, since, partners);
      return;
    }
    // A comparison with another datacenter includes the replicas in this one.
    const isCompared = this.comparisons.supports(member);
    const holders = partners.filter((one) => !isCompared || this.#isRemote(one));
    this.#catchUp.mayLackRemote(since, holders);
  }

  /** Returns true if a member is not a replica of any range yet. */
  #isJoining(member: Member): boolean {
    const isIn = (replicas: readonly Member[]) => replicas.includes(member);
    return !this.#parts.ring.sets.some(({ local, remote }) => isIn(local) || remote.some(isIn));
  }

  /** Records that a peer is a Dynomite node, from which nothing can be copied. */
  isDynomite({ member }: Peer): void {
    this.#catchUp.peerIsOfC(member.index);
    this.#considerFence();
  }

  /** Handles the end of a session. */
  closed({ member, state }: Peer): void {
    this.#catchUp.peerDown(member.index);
    if (this.#greeted.delete(member.index)) this.#unheard.add(member.index);
    if (state === undefined) return;
    this.#lost(member, this.#upTo(state));
    this.#scheduledAt.set(member.index, {
      all: this.#parts.runtime.monotonic(),
      single: new Map(),
    });
  }

  /** Records that this node has refused a write because its stamp is too far ahead. */
  noteRefusedStamp(stamp: bigint): void {
    this.#refused = oldestOf(this.#refused, stamp);
    this.refusals.note();
  }

  /** Records that hints from this stamp on were acknowledged without being stored. */
  noteSkippedHints(oldest: bigint): void {
    this.#catchUp.mayLack(this.#before(oldest));
    this.refusals.note();
  }

  /** Copies refused writes again periodically, until the clock is right and they can be stored. */
  considerRefused(): void {
    const { store, runtime } = this.#parts;
    const count = store.kernel.ringCounter(RING_COUNTER.refusedAhead);
    if (count !== this.#refusedCount) this.noteRefusedStamp(store.newestStamp);
    this.#refusedCount = count;
    const { lacksUnstored } = this;
    this.#considerUnstored();
    if (this.lacksUnstored !== lacksUnstored) this.#parts.announce();
    const now = runtime.monotonic();
    if (this.#refused === undefined || now < this.#refusedRetryAt) return;
    this.#refusedRetryAt = now + REFUSED_RETRY_MS;
    this.#catchUp.mayLack(this.#before(this.#refused));
    this.#refused = undefined;
  }

  /**
   * Copies the writes that this node could not store, as soon as it can. CatchUp does not run these
   * copies, because membership changes wait for it, and they are the remedy for a full member.
   */
  #considerUnstored(): void {
    const { ring, store, peers, pages } = this.#parts;
    const { count } = this.refusals;
    // Refused stamps and backends have their own copies, and a cache may drop any key.
    const isNew = count !== this.#seenRefusals && this.#refused === undefined && !pages;
    this.#seenRefusals = count;
    if (isNew && (store.refusal !== undefined || !evictsAnyKey(store))) {
      const received = peers.open.map(({ state }) => state && this.#upTo(state));
      this.#unstoredSince ??= oldestOf(this.stampBefore(0), ...received);
    }
    if (!this.lacksUnstored || store.refusal !== undefined || isFull(store)) return;
    const { partners } = this.#catchUp;
    if (partners.length > 0 && !partners.some((one) => ring.isReadable(one))) return;
    if (!this.refusals.mayLack(ring.topology.self.index)) this.#unstoredSince = undefined;
  }

  /** Handles a peer's notice that it could not send this node the writes in a range of stamps. */
  #missed(link: number, body: Uint8Array): Uint8Array {
    const { since, until } = decodeMissed(body);
    // The writes are stored in the peer's datacenter, on a quorum or on the members it could reach.
    this.#catchUp.mayLack(since, this.#parts.ring.topology.memberAt(link)?.datacenter, until);
    this.#missedFrom.add(link);
    this.begin();
    return new Uint8Array(0);
  }

  /** Returns a stamp that precedes everything that this node has sent in the last `ageMs` ms. */
  stampBefore(ageMs: number): bigint {
    const { store } = this.#parts;
    return this.#before(store.newestStamp - (BigInt(Math.ceil(ageMs)) << 16n));
  }

  #stampAfterNow(): bigint {
    const { store, runtime } = this.#parts;
    const now = BigInt(Math.ceil(runtime.now())) << 16n;
    return (store.newestStamp > now ? store.newestStamp : now) + this.#slack;
  }

  /** Handles the possible loss of this node's data. */
  lose(reason: string): void {
    this.#catchUp.lose();
    this.#fence(reason);
  }

  #fence(reason: string): void {
    this.#parts.log.warn("This node must copy its ranges again before it serves reads.", {
      reason,
    });
    this.#catchUp.fence();
    this.#considerFence();
  }

  /** Reports a change in whether this node is fenced. */
  #considerFence(): void {
    this.#considerForgotten();
    this.#considerLoss();
    const { fenced, startedFromReachable } = this.#catchUp;
    if (fenced === this.#wasFenced) return;
    this.#wasFenced = fenced;
    if (!fenced) this.#startedWith = startedFromReachable ? this.#reachableEpochs() : [];
    this.#parts.changed(fenced);
  }

  /** Logs once that a range has started without its data, and how much may be lost. */
  #considerLoss(): void {
    const { loss } = this.#catchUp;
    if (loss === this.#lossSaid) return;
    this.#lossSaid = loss;
    const { log } = this.#parts;
    if (loss === "kept") {
      log.warn(
        "Most replicas of a range have restarted without their data. Another replica still has its data, so only writes that had not reached that replica can be missing.",
      );
    } else if (loss === "gone") {
      log.error(
        "All replicas of a range that can be reached have restarted without their data: earlier writes to the range are lost, unless a replica that is down still has them.",
      );
    }
  }

  /** Updates the stamp up to which the kernel acknowledges no writes. */
  #considerForgotten(): void {
    const forgotten = this.#catchUp.forgotten ?? NOT_TOLD;
    if (forgotten === this.#forgotten) return;
    this.#forgotten = forgotten;
    this.#parts.store.kernel.ringSetForgotten(forgotten);
  }

  #reachableEpochs(): string[] {
    const { peers, ring } = this.#parts;
    const others = peers.all.flatMap(({ session, state }) =>
      session !== undefined && state !== undefined ? [state.epoch] : [],
    );
    return [ring.epoch, ...others];
  }

  /**
   * Returns the stamp up to which this node certainly has a peer's writes, given its last state.
   */
  #upTo({ stamp, missed }: NodeState): bigint {
    return oldestOf(this.#before(stamp), missed)!;
  }

  /** Returns a stamp that precedes all of a peer's writes since this node started. */
  #sinceStart({ stamp }: NodeState): bigint {
    const age = this.#parts.runtime.monotonic() - this.#startedAt;
    const theirs = this.#before(stamp - (BigInt(Math.ceil(age)) << 16n));
    return oldestOf(theirs, this.stampBefore(age))!;
  }

  /**
   * Subtracts the clock skew and the request timeout from a stamp. Every write that was sent later
   * has a stamp above the result.
   */
  #before(stamp: bigint): bigint {
    const earlier = stamp - this.#slack;
    return earlier < 0n ? 0n : earlier;
  }

  get #slack(): bigint {
    return BigInt(this.#parts.settings.get("maxStampAheadMs") + this.#longestTimeoutMs) << 16n;
  }
}
