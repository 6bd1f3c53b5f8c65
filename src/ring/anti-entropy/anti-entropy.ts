/**
 * Keeps the replicas of this node's ranges equal: compares each range with every other replica once
 * in a while, and when it is asked to. Of two members the one with the lower index asks.
 *
 * The member that asks all others of a range also finds out when tombstones have done their work.
 * What is older than `settleMs` has come wherever it was sent; so when a comparison that began at
 * some time finds nothing old that differs, both held the same up to `settleMs` before that. Up to
 * where that is so of all replicas, by node and store epoch, is the range's *horizon*: nobody holds
 * anything that a tombstone below it would have to keep down, and everybody lets go of it. The
 * others follow when they are compared.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { ANTI_ENTROPY, COMPARES_RANGES } from "../../link/ringlet-capabilities.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Peer, Peers } from "../peers/peers.ts";
import type { LeafSet } from "../placement/leaf-set.ts";
import { memberName } from "../placement/member.ts";
import type { Range } from "../placement/ranges.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";
import { readStamp } from "../stamps/stamp-text.ts";
import { answerCompare, Comparison, type RangeOutcome } from "./comparison.ts";
import { leavesApart } from "./leaves-apart.ts";
import { beginsComparison } from "./messages.ts";
import type { Reconciler } from "./reconciler.ts";
import type { TableRecords } from "./table-records.ts";

export interface AntiEntropyParts {
  readonly ring: Pick<RingPort, "topology" | "isFenced" | "request" | "onRequest">;
  readonly runtime: Runtime;
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly log: Logger;
  readonly peers: Peers;
  /** Those that this node is a replica of. */
  readonly ranges: readonly Range[];
  readonly records: TableRecords;
  readonly reconciler: Reconciler;
  /** Whether what this node has missed is on its way to it. */
  isBehind(): boolean;
}

/** What comparing with one other member has done. */
export interface RepairOutcome {
  readonly member: Member;
  /** Ranges that were compared. */
  readonly ranges: number;
  readonly repairedHere: number;
  readonly repairedThere: number;
  /** Why it could not be done, or not to its end; undefined: it was. */
  readonly failure: string | undefined;
}

/** What is known of a range. */
export interface RangeReport {
  readonly range: Range;
  /**
   * When it was last proven equal on all replicas, in ms since the epoch; undefined: since this
   * node began, never.
   */
  readonly equalAt: number | undefined;
}

/** What this node has done as the one that asks, and answered. */
export interface AntiEntropyCounters {
  rounds: number;
  failedRounds: number;
  bytes: number;
  repairedHere: number;
  repairedThere: number;
}

/** When two members hold the same of a range, as far as this node knows. */
interface Proof {
  /** The store epoch of the other one. */
  readonly epoch: string;
  /** When the comparison began, in ms since the epoch. */
  readonly at: number;
}

/**
 * How long one request of a comparison may take, in ms: as long as the link lives, the answer
 * comes.
 */
const PATIENT_MS = 600_000;
/** After a link has opened, or something was repaired, a comparison comes so soon, in ms. */
const SOON_MS = 1000;
/**
 * How long a comparison waits at most for what a member has missed, and how often it looks, in ms:
 * it would find what is on its way.
 */
const BEHIND_MS = 10_000;
const LOOK_MS = 100;
/**
 * After counting what the table holds, no comparison is begun for so many times as long as that
 * took.
 */
const COUNTING_REST = 20;
/**
 * How much each slice of a large collection delays an early comparison, in ms. A busy collection
 * always differs, and must not be scanned all the time.
 */
const SLICE_REST_MS = 50;
/**
 * Times that repair() goes through all members at most: what one lacks may come from a later one.
 */
const MAX_PASSES = 4;

export class AntiEntropy {
  readonly #parts: AntiEntropyParts;
  #ranges: readonly Range[];
  #records: TableRecords;
  readonly counters: AntiEntropyCounters = {
    rounds: 0,
    failedRounds: 0,
    bytes: 0,
    repairedHere: 0,
    repairedThere: 0,
  };
  /** By the other member's index, and the range's number. */
  readonly #proofs = new Map<number, Map<number, Proof>>();
  /** Comparisons under way, by the other member's index. */
  readonly #running = new Map<number, Promise<RepairOutcome>>();
  /** When each peer is next compared with, in ms of Runtime.monotonic(), and in which session. */
  readonly #due = new Map<number, { session: Peer["session"]; at: number }>();
  /** When comparisons are begun again, in ms of Runtime.monotonic(). */
  #restsUntil = 0;
  #stopped = false;

  constructor(parts: AntiEntropyParts) {
    this.#parts = parts;
    this.#ranges = parts.ranges;
    this.#records = parts.records;
    parts.ring.onRequest(REQUEST_KIND.compare, ({ link, body }) => this.#answer(link, body));
  }

  /** Switches to other ranges, for which nothing has been proven yet. */
  setRanges(ranges: readonly Range[], records: TableRecords): void {
    this.#records = records;
    this.#ranges = ranges;
    this.#proofs.clear();
  }

  /** The work of every tick: begins the comparisons that are due. */
  tick(): void {
    const { settings, peers, ring, runtime, reconciler } = this.#parts;
    const intervalMs = settings.get("repairIntervalMs");
    const now = runtime.monotonic();
    if (intervalMs === 0 || ring.isFenced || now < this.#restsUntil) return;
    for (const peer of peers.open) {
      const { index } = peer.member;
      if (index < ring.topology.self.index || !this.#isComparable(peer)) continue;
      const due = this.#dueOf(peer, now + Math.min(SOON_MS, intervalMs));
      if (due.at > now || this.#running.has(index)) continue;
      if (this.#running.size >= settings.get("repairParallel")) return;
      due.at = now + intervalMs;
      const { slices } = reconciler;
      this.#compare(peer).then(({ repairedHere, repairedThere }) => {
        const isQuiet = repairedHere + repairedThere === 0;
        const restMs = Math.max(SOON_MS, SLICE_REST_MS * (reconciler.slices - slices));
        if (!isQuiet) due.at = Math.min(due.at, runtime.monotonic() + restMs);
      });
    }
  }

  /** When a peer is next compared with: `first`, where its session is new. */
  #dueOf({ member, session }: Peer, first: number): { at: number } {
    const known = this.#due.get(member.index);
    if (known !== undefined && known.session === session) return known;
    const due = { session, at: first };
    this.#due.set(member.index, due);
    return due;
  }

  stop(): void {
    this.#stopped = true;
  }

  /**
   * Compares all ranges of this node with all other replicas, until nobody lacks anything; what
   * became of each. Those that cannot be reached are told too.
   */
  async repair(): Promise<RepairOutcome[]> {
    const total = new Map<Member, RepairOutcome>();
    for (let pass = 0; pass < MAX_PASSES; pass++) {
      let hasRepaired = false;
      for (const peer of this.#parts.peers.all) {
        if (this.#rangesWith(peer.member).length === 0) continue;
        const outcome = await this.#repairWith(peer);
        if (outcome.repairedHere + outcome.repairedThere > 0) hasRepaired = true;
        const before = total.get(peer.member);
        total.set(peer.member, {
          ...outcome,
          repairedHere: outcome.repairedHere + (before?.repairedHere ?? 0),
          repairedThere: outcome.repairedThere + (before?.repairedThere ?? 0),
        });
      }
      // What has come from one, those that were asked before may lack; of a hash that both had
      // changed, one may have a part.
      if (!hasRepaired) break;
    }
    return [...total.values()];
  }

  /** What is known of each range of this node. */
  get report(): RangeReport[] {
    const { self } = this.#parts.ring.topology;
    return this.#ranges.map((range) => {
      const proofs = range.members
        .filter((member) => member !== self)
        .map((member) => this.#proofOf(range, member)?.at);
      const isProven = proofs.every((at) => at !== undefined);
      return { range, equalAt: isProven ? Math.min(...proofs, this.#parts.store.now) : undefined };
    });
  }

  /**
   * The newest stamp of what has gone of each range, by its name: others must know of it before old
   * records reach them.
   */
  get graves(): Record<string, string> {
    const { store } = this.#parts;
    const graves: Record<string, string> = {};
    for (const { name, number } of this.#ranges) {
      const stamp = BigInt.asUintN(64, store.kernel.graveOf(number));
      if (stamp !== 0n) graves[name] = String(stamp);
    }
    return graves;
  }

  /** Takes note of the graves that another member has told. */
  hear(graves: Readonly<Record<string, string>>): void {
    const { store } = this.#parts;
    for (const { name, number } of this.#ranges) {
      const stamp = readStamp(graves[name]);
      if (stamp !== undefined && store.kernel.isTooFarAhead(stamp) === 0) {
        store.kernel.noteGrave(number, stamp);
      }
    }
  }

  /** The connected replicas whose release cannot compare ranges with this node. */
  get pausedWith(): Member[] {
    return this.#parts.peers.open
      .filter(({ member, session }) => !comparesRanges(session) && this.#rangesWith(member).length)
      .map(({ member }) => member);
  }

  get visitedEntries(): number {
    return this.#records.visited;
  }

  get collectedTombstones(): number {
    return this.#records.collected;
  }

  /**
   * Where another member may hold something of the ranges that move which this node lacks;
   * undefined: that cannot be told.
   */
  leavesApart(member: Member): Promise<LeafSet | undefined> {
    if (!comparesRanges(this.#parts.peers.of(member.index)?.session)) {
      return Promise.resolve(undefined);
    }
    const moving = this.#rangesWith(member, true);
    return leavesApart(this.#records, moving, (request) => this.#ask(member, request));
  }

  #rangesWith(member: Member, moving = false): Range[] {
    return this.#ranges.filter(
      ({ members, isMoving = false }) => isMoving === moving && members.includes(member),
    );
  }

  #isComparable({ session, state, member }: Peer): boolean {
    if (session === undefined || state === undefined || state.fenced) return false;
    return comparesRanges(session) && this.#rangesWith(member).length > 0;
  }

  async #repairWith(peer: Peer): Promise<RepairOutcome> {
    const { ring } = this.#parts;
    const none = { member: peer.member, ranges: 0, repairedHere: 0, repairedThere: 0 };
    if (ring.isFenced) return { ...none, failure: "this node is still copying its ranges" };
    if (peer.session === undefined) return { ...none, failure: "it is down" };
    if (peer.state?.fenced === true) return { ...none, failure: "it is still copying its ranges" };
    if (!this.#isComparable(peer)) return { ...none, failure: OTHER_RELEASE };
    while (this.#running.has(peer.member.index)) await this.#running.get(peer.member.index);
    return this.#compare(peer);
  }

  #compare(peer: Peer): Promise<RepairOutcome> {
    const { index } = peer.member;
    const round = this.#round(peer).finally(() => this.#running.delete(index));
    this.#running.set(index, round);
    return round;
  }

  async #round({ member, state }: Peer): Promise<RepairOutcome> {
    const { store, settings, log, reconciler } = this.#parts;
    await this.#caughtUp();
    const records = this.#records;
    const startedAt = store.now;
    const comparison = new Comparison({
      records,
      settledBefore: stampOf(startedAt - settings.get("repairSettleMs")),
      ask: (request) => this.#ask(member, request),
      reconcile: (database, key) =>
        reconciler.reconcile(member, database, key, (bytes) => this.#pace(bytes)),
    });
    const result = { member, ranges: 0, repairedHere: 0, repairedThere: 0, failure: undefined };
    this.counters.rounds++;
    try {
      await this.#count();
      const outcomes = await comparison.run(this.#rangesWith(member));
      if (records !== this.#records) throw new RingletError("MOVED", "the ranges have changed");
      const equal = outcomes.filter(({ wasEqual }) => wasEqual);
      const untold = equal.filter(({ isKnown }) => !isKnown);
      await comparison.tellProven(
        untold.map(({ range }) => range),
        Math.max(0, store.now - startedAt),
      );
      if (records !== this.#records) throw new RingletError("MOVED", "the ranges have changed");
      const proof = { epoch: state!.epoch, at: startedAt };
      for (const { range } of equal) this.#prove(range, member, proof);
      await this.#collect(equal.map(({ range }) => range));
      const repairedHere = sum(outcomes, "repairedHere");
      const repairedThere = sum(outcomes, "repairedThere");
      this.counters.repairedHere += repairedHere;
      this.counters.repairedThere += repairedThere;
      return { ...result, ranges: outcomes.length, repairedHere, repairedThere };
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      this.counters.failedRounds++;
      log.debug("A comparison with another replica was interrupted and will be retried.", {
        with: memberName(member),
        reason: error.message,
      });
      return { ...result, failure: error.message };
    }
  }

  async #count(): Promise<void> {
    const { runtime } = this.#parts;
    const startedAt = runtime.monotonic();
    await this.#records.count();
    const now = runtime.monotonic();
    this.#restsUntil = Math.max(this.#restsUntil, now + COUNTING_REST * (now - startedAt));
  }

  async #ask(member: Member, request: Uint8Array): Promise<Uint8Array> {
    const { ring } = this.#parts;
    if (this.#stopped) throw new RingletError("CLOSED", "the node is closing");
    const answer = await ring.request(member, REQUEST_KIND.compare, request, PATIENT_MS);
    await this.#pace(request.length + answer.length);
    return answer;
  }

  /** Counts the bytes of a request and its answer, and waits as `repairBytesPerSecond` requires. */
  async #pace(bytes: number): Promise<void> {
    const { runtime, settings } = this.#parts;
    this.counters.bytes += bytes;
    // Short ones need no wait: there are few of them.
    const waitMs = (bytes / settings.get("repairBytesPerSecond")) * 1000;
    if (waitMs >= 1) await new Promise<void>((resolve) => runtime.after(waitMs, resolve));
  }

  /** Resolves when this node has got what it missed, or has waited for that for long enough. */
  async #caughtUp(): Promise<void> {
    const { runtime, isBehind } = this.#parts;
    const until = runtime.monotonic() + BEHIND_MS;
    while (isBehind() && !this.#stopped && runtime.monotonic() < until) {
      await new Promise<void>((resolve) => runtime.after(LOOK_MS, resolve));
    }
  }

  async #answer(link: number, body: Uint8Array): Promise<Uint8Array> {
    const { ring, peers, store } = this.#parts;
    if (ring.isFenced) {
      throw new RingletError(
        "FENCED",
        "this node is copying its ranges and will compare them afterwards",
      );
    }
    // An older member asks which leaves differ while ranges move. It then copies all of them.
    if (!comparesRanges(peers.of(link)?.session)) throw new RingletError("NOT_HERE", OTHER_RELEASE);
    if (beginsComparison(body)) await this.#caughtUp();
    const peer = peers.of(link)!;
    const records = this.#records;
    // Those that move, too: who is to have them asks what it lacks.
    const ranges = [false, true].flatMap((moving) => this.#rangesWith(peer.member, moving));
    return answerCompare(records, ranges, body, (range, agoMs) => {
      const epoch = peer.state?.epoch;
      if (epoch === undefined || records !== this.#records) return;
      this.#prove(range, peer.member, { epoch, at: store.now - agoMs });
    });
  }

  #prove({ number }: Range, { index }: Member, proof: Proof): void {
    const proofs = this.#proofs.get(index) ?? new Map<number, Proof>();
    proofs.set(number, proof);
    this.#proofs.set(index, proofs);
  }

  /**
   * The last proof that a member holds the same of a range, while it has the store that it had
   * then.
   */
  #proofOf({ number }: Range, { index }: Member): Proof | undefined {
    const proof = this.#proofs.get(index)?.get(number);
    return proof?.epoch === this.#parts.peers.of(index)?.state?.epoch ? proof : undefined;
  }

  /** Lets go of what is dead in ranges that all replicas have been proven to hold alike. */
  async #collect(ranges: readonly Range[]): Promise<void> {
    const { ring, settings, peers } = this.#parts;
    const records = this.#records;
    const { self } = ring.topology;
    const settleMs = settings.get("repairSettleMs");
    const horizons = new Map<number, bigint>();
    for (const range of ranges) {
      // One of them decides, and the others follow.
      if (range.members.find((member) => peers.isUp(member)) !== self) continue;
      const others = range.members.filter((member) => member !== self);
      const proofs = others.map((member) => this.#proofOf(range, member)?.at);
      if (proofs.includes(undefined)) continue;
      // Who waits for another time would take late deletions for early ones.
      if (others.some(({ index }) => peers.of(index)?.state?.repairSettleMs !== settleMs)) continue;
      const settledAt = Math.min(...(proofs as number[])) - settleMs;
      const ahead = settledAt - Number(records.horizon(range.number) >> 16n);
      // The horizon also moves if this node has nothing to free, because another replica may have.
      if (ahead >= records.stepMs) horizons.set(range.number, stampOf(settledAt));
    }
    const { collected } = records;
    await records.follow(horizons);
    if (records.collected === collected) return;
    // The other replicas follow when they are compared. Until then, their tombstones differ.
    for (const { number, members } of ranges) {
      if (records.horizon(number) !== horizons.get(number)) continue;
      for (const { index } of members) {
        const due = this.#due.get(index);
        if (due !== undefined) due.at = Math.min(due.at, this.#parts.runtime.monotonic());
      }
    }
  }
}

const OTHER_RELEASE =
  "it runs a different release, so repair is paused until both members run the same one";

/** Returns true if the peer computes the same digests as this node. */
export function comparesRanges(session: Peer["session"]): boolean {
  const level = session?.capability(ANTI_ENTROPY.name);
  return typeof level === "number" && level >= COMPARES_RANGES;
}

function stampOf(ms: number): bigint {
  return BigInt(Math.max(0, Math.floor(ms))) << 16n;
}

function sum(outcomes: readonly RangeOutcome[], what: "repairedHere" | "repairedThere"): number {
  return outcomes.reduce((total, outcome) => total + outcome[what], 0);
}
