/**
 * Does what CatchUp says, and tells it what happens: peers that come and go, what they say that
 * this node lacks, stamps that it had to refuse, copies that are complete.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { NOT_TOLD, RING_COUNTER } from "../../store/kernel/kernel-ring.ts";
import type { NodeState } from "../peers/node-state.ts";
import type { Peer, Peers } from "../peers/peers.ts";
import { memberName } from "../placement/member.ts";
import type { ReplicaSet } from "../placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";
import { CatchUp, type Loss } from "./catch-up.ts";
import { Copies, type RecordPages } from "./copies.ts";
import { EmbeddedPages } from "./embedded-pages.ts";
import { decodeMissed } from "./missed-message.ts";
import { oldestOf } from "./oldest.ts";

export interface CatchingUpParts {
  readonly ring: RingPort;
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  readonly peers: Peers;
  /** The records of a server behind the node; those of the store where it is undefined. */
  readonly pages: RecordPages | undefined;
  /** Nothing can be copied: this node serves with what it has. */
  readonly isOff: boolean;
  /** Whether what is copied can be kept now; by default always. */
  readonly takesRecords?: () => boolean;
  /**
   * The oldest stamp that this node may lack of what it holds from its last process; undefined: it
   * may lack anything.
   */
  readonly hintsSince: bigint | undefined;
  /** Records with at least this stamp were new here and came from another datacenter. */
  brought(oldest: bigint): void;
  /** Whether this node is fenced has changed. */
  changed(fenced: boolean): void;
}

/**
 * How long what catches a node up may take, a page of a range copy, in ms: as long as the link
 * lives it comes, however much waits before it, and asking again would only add to that.
 */
export const PATIENT_MS = 600_000;
/** How often what was refused for its stamp is asked for again, in ms. */
export const REFUSED_RETRY_MS = 5000;
/**
 * How much longer than a dial and the longest wait before it others may take to be back, when one
 * is, in ms.
 */
const REUNION_SLACK_MS = 1000;

export class CatchingUp {
  readonly #parts: CatchingUpParts;
  readonly #catchUp: CatchUp;
  readonly #copies: Copies;
  /** The records that are copied, page by page. */
  readonly pages: RecordPages;
  #startedWith: readonly string[] = [];
  /**
   * The oldest stamp that was refused for being ahead and is not copied again yet, refusals of the
   * kernel so far, and when to try.
   */
  #refused: bigint | undefined;
  #refusedCount = 0;
  #refusedRetryAt = 0;
  /** The longest time that a request of this node could be under way since it began, in ms. */
  #longestTimeoutMs: number;
  /** When this node began, in ms of Runtime.monotonic(). */
  readonly #startedAt: number;
  /** When a session opened last, in ms of Runtime.monotonic(). */
  #openedAt = Number.NEGATIVE_INFINITY;
  /**
   * Peers whose session has opened and that have not said yet what they have kept for this node,
   * with a stamp before all that was under way when the session before was over.
   */
  readonly #greeted = new Map<number, bigint>();
  /**
   * Peers whose last session was over before they had said that: in the next one they speak of that
   * one alone.
   */
  readonly #unheard = new Set<number>();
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
      awaitsPeers: () =>
        parts.runtime.monotonic() - this.#openedAt <
        settings.get("reconnectMaxMs") + settings.get("dialTimeoutMs") + REUNION_SLACK_MS,
    });
    // What the others have written since then they may have kept for this node.
    const { hintsSince } = parts;
    if (hintsSince !== undefined) {
      for (const { member } of parts.peers.all) this.#catchUp.peerLost(member.index, hintsSince);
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
      pages: this.pages,
      catchUp: this.#catchUp,
      timeoutMs: PATIENT_MS,
      brought: (oldest) => parts.brought(oldest),
      refused: (stamp) => this.noteRefusedStamp(stamp),
      changed: () => this.#considerFence(),
    });
    ring.onRequest(REQUEST_KIND.missed, ({ link, body }) => this.#missed(link, body));
    settings.onChange("requestTimeoutMs", (timeoutMs) => {
      this.#longestTimeoutMs = Math.max(this.#longestTimeoutMs, timeoutMs);
    });
    settings.onChange("copyParallel", () => this.begin());
    this.#considerForgotten();
  }

  /** Whether this node lacks its last store epoch: it takes writes and answers no read. */
  get isFenced(): boolean {
    return this.#catchUp.fenced;
  }

  /** Whether this node lost its memory and has not got it back. */
  get isForgetful(): boolean {
    return this.#catchUp.isForgetful;
  }

  /** As RingPort.forgotten; the kernel knows it too. */
  get forgotten(): bigint {
    return this.#forgotten;
  }

  /** Whether something is being copied, or waits to be. */
  get isBusy(): boolean {
    return this.#catchUp.busy;
  }

  /**
   * Whether what this node has missed is on its way to it: in copies, or because others keep it as
   * hints.
   */
  get isBehind(): boolean {
    return this.isBusy || this.#parts.peers.open.some(({ state }) => state?.missed !== undefined);
  }

  /** The oldest stamp that this node may lack. */
  get lacksSince(): bigint {
    const keptForIt = this.#parts.peers.all.map(({ state }) => state?.missed);
    return keptForIt.reduce<bigint>(
      (oldest, missed) => oldestOf(oldest, missed)!,
      oldestOf(this.stampBefore(0), this.#catchUp.lacksSince)!,
    );
  }

  /**
   * Epochs of the members, this node's own among them, with which it began when most replicas held
   * no state.
   */
  get startedWith(): readonly string[] {
    return this.#startedWith;
  }

  /** Records that were copied from other members, and pages of records that were served to them. */
  get copiedRecords(): number {
    return this.#copies.records;
  }

  get servedPages(): number {
    return this.#copies.pagesServed;
  }

  /** This node is a replica of other ranges from now on. */
  setSets(sets: readonly ReplicaSet[]): void {
    this.#catchUp.setSets(sets);
    this.#considerFence();
  }

  /** Begins the copies that are due. */
  begin(): void {
    if (this.#parts.takesRecords?.() === false) return;
    this.#copies.begin();
  }

  stop(): void {
    this.#copies.stop();
  }

  /** The other datacenters had time enough to be found. */
  stopWaiting(): void {
    this.#catchUp.stopWaiting();
    this.#considerFence();
  }

  /** A peer says how it is. */
  heard({ member }: Peer, state: NodeState): void {
    const { topology, epoch } = this.#parts.ring;
    const { self } = topology;
    if (this.#greeted.has(member.index)) this.#found(member.index, state);
    const knownEpoch = state.known[self.index];
    this.#catchUp.peerUp(member.index, {
      forgetful: state.forgetful,
      remembersLoss: knownEpoch !== undefined && knownEpoch !== epoch,
      startedWithUs: state.startedWith.includes(epoch),
      stamp: state.stamp,
    });
    if (state.brought !== undefined && member.datacenter === self.datacenter) {
      this.#catchUp.mayLack(state.brought, self.datacenter);
    }
    this.#considerFence();
  }

  /**
   * A session with a peer has opened, with what its hello says; `before`: what it said last in the
   * session before, undefined for the first.
   */
  opened({ member }: Peer, state: NodeState, before: NodeState | undefined): void {
    const { self } = this.#parts.ring.topology;
    // What another datacenter drops this node never acknowledged there, and its own may lack it
    // too: a copy is all it needs.
    if (state.dropped.includes(self.index) && member.datacenter === self.datacenter) {
      this.#fence(`${memberName(member)} had to drop writes for this node`);
    }
    this.#openedAt = this.#parts.runtime.monotonic();
    // What it wrote before it was linked with this node, others may have got after they had served
    // a copy to this node.
    const since = before === undefined ? this.#sinceStart(state) : this.#upTo(before);
    this.#catchUp.peerLost(member.index, since);
    const wasUnheard = this.#unheard.delete(member.index);
    const heardUpTo = before === undefined ? this.#parts.hintsSince : this.#before(before.stamp);
    if (heardUpTo === undefined || wasUnheard || this.isFenced) this.#lacksAll(member.index);
    else this.#greeted.set(member.index, heardUpTo);
  }

  /**
   * A peer says for the first time in a session what it has kept for this node: the rest is copied,
   * from all replicas.
   */
  #found(link: number, { kept }: NodeState): void {
    const unsent = this.#greeted.get(link)!;
    this.#greeted.delete(link);
    if (kept?.epoch !== this.#parts.ring.epoch) {
      this.#lacksAll(link);
      return;
    }
    // What it had kept before is with it still.
    this.#catchUp.peerFound(link);
    this.#catchUp.mayLack(unsent, undefined, kept.stamp);
  }

  /** This node may lack anything that a peer, which is back, has written since it was lost. */
  #lacksAll(link: number): void {
    const since = this.#catchUp.peerFound(link);
    if (since !== undefined) this.#catchUp.mayLackOf(link, since);
  }

  /** A peer is a Dynomite node: there is nothing to copy from it. */
  isDynomite({ member }: Peer): void {
    this.#catchUp.peerIsOfC(member.index);
    this.#considerFence();
  }

  /** The session with a peer is over. */
  closed({ member, state }: Peer): void {
    this.#catchUp.peerDown(member.index);
    if (this.#greeted.delete(member.index)) this.#unheard.add(member.index);
    if (state !== undefined) this.#catchUp.peerLost(member.index, this.#upTo(state));
  }

  /** This node may lack what it refused for its stamp. */
  noteRefusedStamp(stamp: bigint): void {
    this.#refused = oldestOf(this.#refused, stamp);
  }

  /**
   * What was refused because a clock is wrong is copied again and again until that is set right.
   */
  considerRefused(): void {
    const { store, runtime } = this.#parts;
    const count = store.kernel.ringCounter(RING_COUNTER.refusedAhead);
    if (count !== this.#refusedCount) this.noteRefusedStamp(store.newestStamp);
    this.#refusedCount = count;
    const now = runtime.monotonic();
    if (this.#refused === undefined || now < this.#refusedRetryAt) return;
    this.#refusedRetryAt = now + REFUSED_RETRY_MS;
    this.#catchUp.mayLack(this.#before(this.#refused));
    this.#refused = undefined;
  }

  /** A peer says that it could not send to this node what has at least a stamp. */
  #missed(link: number, body: Uint8Array): Uint8Array {
    const { since, until } = decodeMissed(body);
    // Where it was written it is held: by a quorum there, or by who could be reached.
    this.#catchUp.mayLack(since, this.#parts.ring.topology.memberAt(link)?.datacenter, until);
    this.begin();
    return new Uint8Array(0);
  }

  /** A stamp that is surely older than all of what this node has sent in the last so many ms. */
  stampBefore(ageMs: number): bigint {
    const { store } = this.#parts;
    return this.#before(store.newestStamp - (BigInt(Math.ceil(ageMs)) << 16n));
  }

  /** What this node held may be gone. */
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

  /** Makes known whether this node is fenced, when that has changed. */
  #considerFence(): void {
    this.#considerForgotten();
    this.#considerLoss();
    const { fenced, startedFromReachable } = this.#catchUp;
    if (fenced === this.#wasFenced) return;
    this.#wasFenced = fenced;
    if (!fenced) this.#startedWith = startedFromReachable ? this.#reachableEpochs() : [];
    this.#parts.changed(fenced);
  }

  /** Says, once, that a range began without its state, and what is known of that. */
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

  /** Tells the kernel up to which stamp this node acknowledges no writes, when that has changed. */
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
   * Up to which stamp this node surely has all that a peer, which said this last, has sent to it or
   * was to send.
   */
  #upTo({ stamp, missed }: NodeState): bigint {
    return oldestOf(this.#before(stamp), missed)!;
  }

  /**
   * A stamp that is surely older than all of what a peer wrote for this node since this node began.
   */
  #sinceStart({ stamp }: NodeState): bigint {
    const age = this.#parts.runtime.monotonic() - this.#startedAt;
    const theirs = this.#before(stamp - (BigInt(Math.ceil(age)) << 16n));
    return oldestOf(theirs, this.stampBefore(age))!;
  }

  /** A stamp so far before another that what was sent later has surely got a later one. */
  #before(stamp: bigint): bigint {
    const slackMs = this.#parts.settings.get("maxStampAheadMs") + this.#longestTimeoutMs;
    const earlier = stamp - (BigInt(slackMs) << 16n);
    return earlier < 0n ? 0n : earlier;
  }
}
