// Decides which member acts as the executor of a replica set. A claim is a ballot that the member
// sends with its looks and writes. Safety rests on the ballots alone (promises.ts). The negotiation
// in this file keeps executors from overbidding each other, which would leave the outcome of their
// writes unknown: before a member takes a ballot, it asks the other replicas. The previous holder
// then either finishes its writes and hands the claim over, or keeps the claim and is sent the
// commands.
//
//   request   u8 QUESTION   bytes: a key list with one key of the replica set (empty for `resign`)
//   answer    u8 VERDICT    u16 index of the holder   u64 the highest promised ballot

import { RingletError } from "../../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import type { Runtime } from "../../../base/runtime.ts";
import { hasSuccessor, precedes } from "../../../cluster/placement/executors.ts";
import type { Member } from "../../../cluster/placement/member.ts";
import type { Placement } from "../../../cluster/placement/placement.ts";
import { type ReplicaSet, takersOf } from "../../../cluster/placement/topology.ts";
import { majority } from "../../../cluster/quorum/levels.ts";
import { QuorumFailure } from "../../../cluster/quorum/quorum.ts";
import {
  type ExecutorClaims,
  expiryOf,
  REQUEST_KIND,
  type RingPort,
} from "../../../cluster/ring-api.ts";
import { observeStamp } from "../../../cluster/stamps/stamp-limit.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";
import { NO_BALLOT } from "../../quorum/executed-frames.ts";
import { HeldElsewhere, notHere } from "../ring-error.ts";
import { HeldRemovals, type HeldRemovalsParts } from "./held-removals.ts";
import { entryAt, groupsOfKeys, keysIn } from "./key-lists.ts";
import { KeyLocks } from "./key-locks.ts";
import { Promises } from "./promises.ts";
import { Receipts, type ReceiptsParts } from "./receipts.ts";

/**
 * - claim: the sender wants to become the executor.
 * - probe: the sender asks whether the receiver still holds the claim.
 * - resign: the sender is shutting down, and must not be sent further commands.
 * - claimIfFree: like claim, from a full member. Members with free memory take precedence over it.
 */
const QUESTION = { claim: 0, probe: 1, resign: 2, claimIfFree: 3 } as const;

/** How long a member counts as full after it has refused a write, in ms. */
const FULL_MS = 1000;

/** The longest time that a shutdown waits for the other members, and then for its writes, in ms. */
const MAX_RESIGN_MS = 2000;

/**
 * - free: the receiver knows of no executor that is still active.
 * - mine: the receiver is the executor.
 * - held: another member is the executor, and the receiver can reach it.
 */
const VERDICT = { free: 0, mine: 1, held: 2 } as const;

interface Answer {
  readonly from: Member;
  readonly verdict: number;
  readonly holder: number;
  readonly ballot: number;
}

/** A claim that this node holds for some keys. */
export interface Claim {
  readonly ballot: number;
  /** Returns true if this node's own copy may still count as an acknowledgement. */
  isValid(): boolean;
  /** Reports that a replica has promised a higher ballot, so the claim must be negotiated again. */
  refused(promised: number): void;
}

interface Held {
  readonly ballot: number;
  /** The processes of the replicas when the ballot was taken. */
  readonly runIds: readonly (string | undefined)[];
  isRefused: boolean;
}

interface Negotiation {
  done: Promise<void>;
  /** A member with precedence that asked for the claim during the negotiation. */
  yieldsTo: Member | undefined;
}

export interface ClaimsParts extends Pick<HeldRemovalsParts, "apply">, Pick<ReceiptsParts, "disk"> {
  readonly ring: RingPort;
  readonly placement: Placement;
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  /** How long to wait for a member whose answer is not needed for a quorum, in ms. */
  readonly waitMs: () => number;
}

/**
 * For this many ms after its start, a node takes no claim from a holder that it cannot reach yet.
 * Without a handover, the holder's writes in flight would have an unknown outcome.
 */
const FIRST_LINKS_MS = 5000;

/** How long a slow holder gets to finish its writes before its claim is taken, in ms. */
const SLOW_HOLDER_MS = 1000;

/** Returned by an attempt in Claims.run() that wrote nothing and must be repeated. */
export const TRY_AGAIN = Symbol("try again");

export class Claims implements ExecutorClaims {
  /** The promises that this node has made as a replica. */
  readonly promises: Promises;
  readonly locks: KeyLocks;
  readonly removals: HeldRemovals;
  readonly receipts: Receipts;
  /** How often this node has applied hints, or the writes of a former executor. */
  lateWrites = 0;
  readonly #parts: ClaimsParts;
  /** By the first set of a group. A membership change replaces the sets, which drops the claims. */
  readonly #held = new WeakMap<ReplicaSet, Held>();
  readonly #negotiations = new WeakMap<ReplicaSet, Negotiation>();
  /** The writes that this node is executing or replicating. */
  readonly #active = new Set<Promise<unknown>>();
  /** The writes of other members that have not been answered yet, including relayed ones. */
  readonly #served = new Set<Promise<unknown>>();
  /** The run IDs of the members that have announced their shutdown. */
  readonly #resigned = new WeakMap<Member, string | undefined>();
  readonly #startedAt: number;
  #highestBallot = 0;
  #wasAsked = false;
  #releasedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: ClaimsParts) {
    this.#parts = parts;
    this.locks = new KeyLocks(parts.store);
    this.removals = new HeldRemovals(parts, this.locks);
    this.receipts = new Receipts(parts);
    this.#startedAt = parts.runtime.monotonic();
    this.promises = new Promises(
      parts.placement,
      parts.runtime.now(),
      (stamp) => observeStamp(parts.store, stamp),
      parts.runtime.invariant,
    );
    parts.ring.onRequest(REQUEST_KIND.claim, ({ link, body }) => this.#answer(link, body));
  }

  /**
   * True once executors use looks and claims. A member that learns of the switch to the new format
   * late is asked for the claim before that, and must stop executing without one.
   */
  get isOn(): boolean {
    return this.#parts.store.hasAllTypes || this.#wasAsked;
  }

  /** Returns true if the member, which may be this node, is shutting down. */
  hasResigned(member: Member): boolean {
    return (
      this.#resigned.has(member) && this.#resigned.get(member) === this.#parts.ring.runIdOf(member)
    );
  }

  /** Registers a write in progress. A handover or a shutdown waits for it. */
  async track<T>(write: Promise<T>): Promise<T> {
    this.#active.add(write);
    try {
      return await write;
    } finally {
      this.#active.delete(write);
    }
  }

  answerBeforeShutdown(response: Promise<unknown>): void {
    const forget = () => this.#served.delete(response);
    this.#served.add(response);
    response.then(forget, forget);
  }

  /**
   * Calls `attempt` while this node holds the claim for a list of keys, which must not be empty.
   * `deadline` is a Runtime.monotonic() time. Throws HeldElsewhere if another member is the
   * executor, and QuorumFailure if too few replicas answer. Nothing was written in either case.
   */
  async run<T>(
    keys: Uint8Array,
    deadline: number,
    attempt: (claim: Claim) => Promise<T | typeof TRY_AGAIN>,
  ): Promise<T> {
    const { ring, runtime, store } = this.#parts;
    const { self } = ring.topology;
    const wasSlow = ring.isSlow?.(self);
    for (;;) {
      const { sets } = ring;
      const groups = groupsOfKeys(store, keys);
      const set = sets[groups[0]!]!;
      if (!set.local.includes(self)) throw notHere("the target node is not a replica of the keys");
      if (this.hasResigned(self)) throw notHere("the target node is shutting down");
      // The sender reaches the next executor sooner than this node could relay the write.
      if (!wasSlow && hasSuccessor(ring, set, self)) throw notHere("the target node is slow");
      const held = this.#held.get(set);
      if (
        held &&
        this.#isCurrent(set, held) &&
        this.promises.promise(groups, self.index, held.ballot)
      ) {
        const { ballot } = held;
        this.promises.noteLook(groups, () => keysIn(keys));
        const result = await this.track(
          attempt({
            ballot,
            isValid: () => ring.sets === sets && this.promises.covers(groups, self.index, ballot),
            refused: (promised) => {
              this.#noteBallot(promised);
              held.isRefused = true;
            },
          }),
        );
        if (result !== TRY_AGAIN) return result;
      } else {
        for (const group of groups) this.#noteBallot(this.promises.of(group).highest);
        await this.#negotiateOnce(set, entryAt(keys, 0), deadline);
      }
      if (runtime.monotonic() >= expiryOf(this.#parts.ring, deadline)) throw noQuorum(set, 1);
    }
  }

  /** Returns true if this node, as a replica, may acknowledge the WRITE frames of an executor. */
  acknowledges(writes: Uint8Array, executor: number, ballot: number): boolean {
    if (ballot === NO_BALLOT) return true;
    const groups = groupsOfKeys(this.#parts.store, writes);
    if (this.promises.covers(groups, executor, ballot)) return true;
    this.noteLateWrites();
    return this.promises.coveredBeforeMerge(groups, keysIn(writes), executor, ballot);
  }

  noteLateWrites(): void {
    this.lateWrites++;
  }

  /** Gives up the claim for a key list, because this node's memory or disk is full. */
  release(keys: Uint8Array): void {
    const { ring, runtime, store } = this.#parts;
    this.#releasedAt = runtime.monotonic();
    for (const group of groupsOfKeys(store, keys)) this.#held.delete(ring.sets[group]!);
  }

  /**
   * Asks the other members to choose another executor, and waits for the writes in progress. Links
   * deliver in order, so every command that a member forwarded has arrived before its answer.
   */
  async resign(): Promise<void> {
    const { ring, runtime, waitMs } = this.#parts;
    const { self, members } = ring.topology;
    this.#resigned.set(self, ring.runId);
    const others = members.filter(
      (member) => member !== self && member.datacenter === self.datacenter && ring.isUp(member),
    );
    // A member that is merely slow may still have writes on their way to this node.
    const longMs = Math.min(ring.responsiveness?.limitMs ?? waitMs(), MAX_RESIGN_MS);
    await Promise.all(
      others.map((member) =>
        this.#ask(member, QUESTION.resign, NO_KEYS, ring.isDoubted(member) ? waitMs() : longMs),
      ),
    );
    const writes = [...this.#active, ...this.#served];
    if (writes.length === 0) return;
    await new Promise<void>((resolve) => {
      const timer = runtime.after(longMs, resolve);
      void Promise.allSettled(writes).then(() => {
        timer.cancel();
        // The responses are sent after the writes have settled.
        runtime.after(0, resolve);
      });
    });
  }

  get #isFull(): boolean {
    return this.#parts.runtime.monotonic() - this.#releasedAt < FULL_MS;
  }

  /** A replica that has restarted has forgotten its promise, and needs a new ballot. */
  #isCurrent(set: ReplicaSet, { isRefused, runIds }: Held): boolean {
    const { ring } = this.#parts;
    return (
      !isRefused &&
      takersOf(set).every((member, i) => (ring.runIdOf(member) ?? runIds[i]) === runIds[i])
    );
  }

  #noteBallot(ballot: number): void {
    this.#highestBallot = Math.max(this.#highestBallot, ballot);
  }

  /** Joins the negotiation for a set, or starts one. */
  #negotiateOnce(set: ReplicaSet, key: Uint8Array, deadline: number): Promise<void> {
    const running = this.#negotiations.get(set);
    if (running !== undefined) return running.done;
    const negotiation: Negotiation = { done: Promise.resolve(), yieldsTo: undefined };
    this.#negotiations.set(set, negotiation);
    negotiation.done = this.#negotiate(set, key, deadline, negotiation).finally(() =>
      this.#negotiations.delete(set),
    );
    return negotiation.done;
  }

  async #negotiate(
    set: ReplicaSet,
    key: Uint8Array,
    deadline: number,
    negotiation: Negotiation,
  ): Promise<void> {
    const { ring, runtime } = this.#parts;
    const runIds = takersOf(set).map((member) => ring.runIdOf(member));
    const answers = await this.#askReplicas(set, key, deadline);
    const via = negotiation.yieldsTo ?? this.#routeToHolder(set, answers);
    if (via !== undefined) {
      this.#held.delete(set);
      throw new HeldElsewhere(via);
    }
    const got = replicasAmong(set, answers);
    if (got < majority(set.local.length)) throw noQuorum(set, got);
    for (const { ballot } of answers) this.#noteBallot(ballot);
    this.#highestBallot = Math.max(
      this.#highestBallot + 1,
      Math.floor(runtime.now()),
      NO_BALLOT + 1,
    );
    runtime.invariant?.(
      answers.every(({ ballot }) => ballot < this.#highestBallot),
      "an executor's new ballot is above all that the replicas have promised",
      { ballot: this.#highestBallot, promised: answers.map(({ ballot }) => ballot) },
    );
    this.#held.set(set, { ballot: this.#highestBallot, runIds, isRefused: false });
  }

  /** Returns the member through which the rightful executor is reached, or undefined for none. */
  #routeToHolder(set: ReplicaSet, answers: readonly Answer[]): Member | undefined {
    const { ring, runtime } = this.#parts;
    const { topology } = ring;
    const hasJustStarted = runtime.monotonic() - this.#startedAt < FIRST_LINKS_MS;
    const keeping = answers.find(({ verdict }) => verdict === VERDICT.mine);
    if (keeping !== undefined) return keeping.from;
    return answers.find(({ verdict, holder }) => {
      const member = verdict === VERDICT.held ? topology.memberAt(holder) : undefined;
      if (member === undefined || answers.some(({ from }) => from === member)) return false;
      return hasJustStarted || precedes(set, member, topology.self, ring);
    })?.from;
  }

  /**
   * Asks every reachable replica for the claim. Resolves when all have answered, or when a quorum
   * has answered and the others are suspected or late. A slow member is awaited only if it holds
   * the claim.
   */
  #askReplicas(set: ReplicaSet, key: Uint8Array, deadline: number): Promise<readonly Answer[]> {
    const { ring, runtime, waitMs } = this.#parts;
    const waiting = new Set(
      takersOf(set).filter((member) => member !== ring.topology.self && ring.isUp(member)),
    );
    const question = this.#isFull ? QUESTION.claimIfFree : QUESTION.claim;
    const answers: Answer[] = [];
    const { holder } = this.promises.of(groupsOfKeys(this.#parts.store, key)[0]!);
    const isAwaited = (member: Member) =>
      !ring.isDoubted(member) && (member.index === holder || !ring.isSlow?.(member));
    const awaitsSlow = [...waiting].some((member) => isAwaited(member) && ring.isSlow?.(member));
    const slowMs = awaitsSlow ? Math.min(SLOW_HOLDER_MS, (deadline - runtime.monotonic()) / 4) : 0;
    return new Promise((resolve) => {
      let isLate = false;
      const decide = () => {
        const hasQuorum = replicasAmong(set, answers) >= majority(set.local.length);
        const waits = !hasQuorum || (!isLate && [...waiting].some(isAwaited));
        if (waiting.size > 0 && waits) return;
        timer.cancel();
        resolve([...answers]);
      };
      const timer = runtime.after(Math.max(waitMs(), slowMs), () => {
        isLate = true;
        decide();
      });
      for (const member of waiting) {
        void this.#ask(member, question, key, deadline - runtime.monotonic()).then((answer) => {
          waiting.delete(member);
          if (answer !== undefined) answers.push(answer);
          decide();
        });
      }
      decide();
    });
  }

  /** Resolves to undefined if the member does not answer. */
  async #ask(
    from: Member,
    question: number,
    key: Uint8Array,
    timeoutMs: number,
  ): Promise<Answer | undefined> {
    const body = new FieldWriter().u8(question).bytes(key).done();
    try {
      const reader = new FieldReader(
        await this.#parts.ring.request(from, REQUEST_KIND.claim, body, timeoutMs),
      );
      return { from, verdict: reader.u8(), holder: reader.u16(), ballot: reader.integer() };
    } catch (error) {
      if (error instanceof RingletError) return undefined;
      throw error;
    }
  }

  async #answer(link: number, body: Uint8Array): Promise<Uint8Array> {
    const { ring, store } = this.#parts;
    const reader = new FieldReader(body);
    const [question, key] = [reader.u8(), reader.bytes()];
    const asker = ring.topology.memberAt(link);
    if (asker === undefined) throw notHere("the sender is not a member");
    if (question === QUESTION.resign) this.#resigned.set(asker, ring.runIdOf(asker));
    const [group] = groupsOfKeys(store, key);
    if (group === undefined) return encodeAnswer(VERDICT.free, 0, 0);
    const set = ring.sets[group]!;
    const { holder, highest } = this.promises.of(group);
    const isExecutor = this.#isExecutor(set, holder);
    const isAskerFull = question === QUESTION.claimIfFree;
    const comesFirst =
      isAskerFull === this.#isFull ? precedes(set, ring.topology.self, asker, ring) : isAskerFull;
    if (question === QUESTION.probe || (isExecutor && comesFirst)) {
      return encodeAnswer(isExecutor ? VERDICT.mine : VERDICT.free, 0, highest);
    }
    await this.#handOver(set, asker);
    const other = ring.topology.memberAt(holder);
    const isHeld = other !== undefined && other !== asker && (await this.#stillHolds(other, key));
    return isHeld
      ? encodeAnswer(VERDICT.held, holder, highest)
      : encodeAnswer(VERDICT.free, 0, highest);
  }

  /** Returns true if this node holds or is negotiating the claim, and is able to run commands. */
  #isExecutor(set: ReplicaSet, promisedTo: number): boolean {
    const { ring } = this.#parts;
    const { self } = ring.topology;
    if (ring.isFenced || ring.refusal !== undefined || this.hasResigned(self)) return false;
    return this.#negotiations.has(set) || (this.#held.has(set) && promisedTo === self.index);
  }

  /** Stops starting writes under this node's claim, and waits for the writes in progress. */
  async #handOver(set: ReplicaSet, claimant: Member): Promise<void> {
    this.#wasAsked = true;
    this.#held.delete(set);
    const negotiation = this.#negotiations.get(set);
    if (negotiation !== undefined) negotiation.yieldsTo = claimant;
    await Promise.allSettled(this.#active);
  }

  async #stillHolds(holder: Member, key: Uint8Array): Promise<boolean> {
    const { ring, waitMs } = this.#parts;
    if (holder === ring.topology.self || !ring.isUp(holder) || ring.isDoubted(holder)) return false;
    return (await this.#ask(holder, QUESTION.probe, key, waitMs()))?.verdict === VERDICT.mine;
  }
}

const NO_KEYS = new Uint8Array(0);

const encodeAnswer = (verdict: number, holder: number, ballot: number): Uint8Array =>
  new FieldWriter().u8(verdict).u16(holder).integer(ballot).done();

/** Counts the replicas that have answered, including this node. */
const replicasAmong = ({ local }: ReplicaSet, answers: readonly Answer[]): number =>
  1 + answers.filter(({ from }) => local.includes(from)).length;

const noQuorum = ({ local }: ReplicaSet, got: number): QuorumFailure =>
  new QuorumFailure(got, majority(local.length), local.length, false);
