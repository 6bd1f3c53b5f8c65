/**
 * Batches the proposals of this member's clients and tracks them until they are applied. Batches
 * are numbered, so each is applied once however often it is sent. Every member applies the log, so
 * the replies are produced locally and need not be sent between members.
 */
import type { QueueProgress } from "../../base/bottlenecks.ts";
import type { BufferPool } from "../../base/buffer-pool.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Origin } from "../../engine/origin.ts";
import type { LogIndex } from "../../raft/position.ts";
import {
  abandoned,
  notAnswered,
  notRun,
  queuedAfterScript,
  replyLost,
  type StrictError,
  slotsMoved,
  tooLong,
} from "../error.ts";
import {
  type BatchPlace,
  BatchWriter,
  type Proposal,
  placeBatch,
  withoutProposals,
} from "../log/entry.ts";
import type { Applied, RepliesWanted } from "../machine/machine.ts";
import { Replies, type Requester, SAME_REQUESTER } from "../machine/replies.ts";
import { BatchScheduler } from "./batch-scheduler.ts";

interface Sealed {
  readonly number: number;
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly requesters: readonly Requester[];
  /** The connection of each requester, if it is that of a network client. */
  readonly origins: readonly (Origin | undefined)[];
  /** The time at which the batch times out, in ms of Runtime.monotonic(). */
  readonly deadline: number;
  readonly routedBy: number | undefined;
  wasSent: boolean;
}

/** The maximum size of a batch, unless a single proposal is larger. */
const MAX_BATCH_BYTES = 256 * 1024;
/** A batch of this size is sent without waiting for earlier batches. */
const FULL_BYTES = 64 * 1024;
/** All pending batches are sent again after this many ms without progress. */
const RESEND_MS = 1000;
/** The pending batches count as stuck after this many ms without progress. */
const STUCK_MS = 500;

const CLOSED_WHILE_WAITING = "the connection was closed while this member was stalled or cut off";
/** Takes the place of a requester that has been answered while its batch is still pending. */
const NOBODY: Requester = { writes: false, answer() {}, fail() {} };

export interface RequestLimits {
  /** The maximum bytes waiting for the log. A single larger proposal is still accepted. */
  readonly maxWaitingBytes: number;
  /** Returns the maximum size of a proposal. By default there is no limit. */
  readonly maxProposalBytes?: () => number;
}

export class StrictRequests implements RepliesWanted {
  /** Called when next() may return a batch that it has held back. */
  onReady = (): void => {};
  readonly #limits: RequestLimits;
  readonly #random: () => Uint8Array;
  #session: bigint;
  readonly #writer: BatchWriter;
  readonly #replies: Replies;
  readonly scheduler = new BatchScheduler(
    () =>
      this.#waiting.size === 0 && this.#requesters.length !== 0 && this.#writer.length < FULL_BYTES,
  );
  /** The senders of the proposals in the open batch. */
  #requesters: Requester[] = [];
  #origins: (Origin | undefined)[] = [];
  #deadline = 0;
  /** Proposal.routedBy of the open batch. */
  #routedBy: number | undefined;
  /** The pending batches by number, oldest first. */
  readonly #waiting = new Map<number, Sealed>();
  #waitingBytes = 0;
  #nextNumber = 1;
  /** The number of the oldest pending batch, or #nextNumber if none is pending. */
  #floor = 1;
  /** The number of the next batch to send. */
  #toSend = 1;
  /**
   * The applied index when the first of the pending batches was sent. Undefined if none was sent.
   */
  #since: LogIndex | undefined;
  #progressAt = 0;
  #isStuck = false;
  #proposals = 0;
  #timeouts = 0;
  /** True while the next batch waits for the check of a client's connection. */
  #awaitsCheck = false;

  /** `random` must return eight new random bytes on each call. */
  constructor(limits: RequestLimits, random: () => Uint8Array, pool?: BufferPool) {
    this.#writer = new BatchWriter(pool);
    this.#replies = new Replies(pool);
    this.#limits = limits;
    this.#random = random;
    this.#session = this.#newSession();
  }

  /** Whether no proposal is waiting for the log. */
  get isEmpty(): boolean {
    return this.#waiting.size === 0 && this.#requesters.length === 0;
  }

  /** True if the pending batches have made no progress for a while. */
  get isStuck(): boolean {
    return this.#isStuck && !this.isEmpty;
  }

  /** Counts the proposals, and the batches that have timed out. */
  get progress(): QueueProgress & { readonly timeouts: number } {
    let ended = this.#proposals - this.#requesters.length;
    for (const { requesters } of this.#waiting.values()) ended -= requesters.length;
    return { begun: this.#proposals, ended, timeouts: this.#timeouts };
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  get hasUnsent(): boolean {
    return this.#requesters.length !== 0 || this.#toSend < this.#nextNumber;
  }

  /**
   * Whether a batch should be sent now. While one batch is in flight the next one fills, so a
   * single client never waits for others, and many clients share the cost of a batch.
   */
  get isReady(): boolean {
    return this.#isReady(false);
  }

  /**
   * Whether the last proposal brought the open batch to its target size, so that it should be sent
   * before the end of the turn.
   */
  get becomesDue(): boolean {
    return this.#requesters.length === this.scheduler.targetSize && this.#isDue();
  }

  /**
   * With many clients, two batches are in flight: one half commits while the other gets its
   * replies.
   */
  #isDue(): boolean {
    const half = this.scheduler.targetSize;
    return half !== 0 && this.#requesters.length >= half && this.#toSend - this.#floor < 2;
  }

  #isReady(isAgreed: boolean): boolean {
    if (this.isEmpty) return false;
    if (this.#toSend <= this.#floor || this.#writer.length >= FULL_BYTES) return true;
    return this.scheduler.isBusy ? this.#isDue() : isAgreed;
  }

  /**
   * Adds a proposal to the open batch, and later notifies `requester` of the result. Returns an
   * error instead if the proposal is too long, or if too much is already waiting.
   */
  add(
    proposal: Proposal,
    requester: Requester,
    clock: Pick<Runtime, "monotonic">,
    timeoutMs: number,
  ): StrictError | undefined {
    const { length } = proposal.bytes;
    const limitBytes = this.#limits.maxProposalBytes?.() ?? length;
    if (length > limitBytes) return tooLong(length, limitBytes);
    if (this.isEmpty) {
      this.#waitingBytes = 0;
      this.#isStuck = false;
      this.#progressAt = clock.monotonic();
      // No batch is pending, so it is safe to restart a session that the group has evicted.
      this.#since = undefined;
    } else if (this.#waitingBytes + length > this.#limits.maxWaitingBytes) {
      return notRun("too many requests are waiting for the strict databases (--group-max-waiting)");
    }
    if (this.#writer.length !== 0 && this.#writer.length + length > MAX_BATCH_BYTES) this.#seal();
    if (proposal.routedBy !== this.#routedBy) {
      this.#seal();
      this.#routedBy = proposal.routedBy;
    }
    if (this.#requesters.length === 0) this.#deadline = clock.monotonic() + timeoutMs;
    this.#writer.add(proposal);
    this.#waitingBytes += length;
    for (let index = 0; index < (proposal.segments?.length ?? 1); index++) {
      this.#proposals++;
      this.#requesters.push(index === 0 ? requester : SAME_REQUESTER);
      this.#origins.push(proposal.origin);
    }
    this.scheduler.clientArrived();
    return undefined;
  }

  /**
   * Returns the next batch for the leader, or undefined if none is due. The caller may modify the
   * batch, and must copy it immediately. `applied` is the local applied index. `isAgreed` is true
   * if all batches sent so far are committed.
   */
  next(applied: LogIndex, isAgreed = false): Uint8Array | undefined {
    if (!this.#isReady(isAgreed)) return undefined;
    this.#seal();
    const batch = this.#nextWanted();
    if (batch === undefined) return undefined;
    this.#since ??= applied;
    batch.wasSent = true;
    const { bytes, number } = batch;
    const floor = this.#floor;
    placeBatch(bytes, { session: this.#session, since: this.#since, number, floor });
    this.#toSend++;
    return bytes;
  }

  /** Returns the next batch to send, without the commands of clients that have given up on them. */
  #nextWanted(): Sealed | undefined {
    while (!this.#awaitsCheck) {
      while (this.#toSend < this.#nextNumber && !this.#waiting.has(this.#toSend)) this.#toSend++;
      const batch = this.#waiting.get(this.#toSend);
      if (batch === undefined) break;
      let gone = 0;
      for (const origin of batch.origins) {
        const checked = origin?.untilChecked();
        if (checked !== undefined) return void this.#awaitCheck(checked);
        if (origin?.isGone === true) gone++;
      }
      if (gone === 0) return batch;
      this.#dropGone(batch);
    }
    return undefined;
  }

  async #awaitCheck(checked: Promise<void>): Promise<void> {
    this.#awaitsCheck = true;
    await checked;
    this.#awaitsCheck = false;
    this.onReady();
  }

  /**
   * Removes the proposals of clients that are gone from a batch. An earlier copy of a sent batch may
   * still be applied instead, so the other proposals keep the positions of their replies.
   */
  #dropGone(batch: Sealed): void {
    const isGone = batch.origins.map((origin) => origin?.isGone === true);
    const { wasSent } = batch;
    const remaining = <Item>(items: readonly Item[], placeholder: Item) =>
      wasSent
        ? items.map((item, index) => (isGone[index] ? placeholder : item))
        : items.filter((_, index) => !isGone[index]);
    const dropped = batch.requesters.filter((_, index) => isGone[index]);
    const requesters = remaining(batch.requesters, NOBODY);
    if (requesters.every((requester) => requester === NOBODY)) this.#take(batch.number);
    else {
      const bytes = withoutProposals(batch.bytes, isGone, wasSent);
      const origins = remaining(batch.origins, undefined);
      this.#waiting.set(batch.number, { ...batch, bytes, requesters, origins });
      this.#waitingBytes = Math.max(0, this.#waitingBytes - batch.bytes.length + bytes.length);
      if (!wasSent) this.scheduler.clientsAnswered(countClients(dropped));
    }
    for (const requester of dropped)
      requester.fail(wasSent ? notAnswered(CLOSED_WHILE_WAITING, requester.writes) : abandoned());
  }

  /** Requeues the last batch, because the leader cannot accept it now. */
  notTaken(): void {
    this.#toSend--;
  }

  /** Requeues all pending batches, because they may have been lost. */
  sendAgain(): void {
    this.#toSend = this.#floor;
  }

  repliesTo({ session, number }: BatchPlace): Replies | undefined {
    const batch = session === this.#session ? this.#waiting.get(number) : undefined;
    if (batch === undefined) return undefined;
    this.#replies.clear();
    this.#replies.limitFor(batch.requesters);
    return this.#replies;
  }

  /** Handles an applied entry, and delivers the replies if it is a batch of this member. */
  applied({ batch, turn, isStale }: Applied, now: number): void {
    if (batch?.session !== this.#session) return;
    this.#progressAt = now;
    this.#isStuck = false;
    switch (turn) {
      case "now": {
        const requesters = this.#take(batch.number);
        if (requesters === undefined) return;
        if (isStale === true) {
          const unrun = batch.proposals("each");
          for (const [index, one] of requesters.entries()) one.fail(slotsMoved(), unrun[index]);
        } else this.#replies.deliver(requesters);
        return;
      }
      case "early":
        this.sendAgain();
        return;
      case "forgotten":
        this.#restartSession();
        return;
      case "done":
    }
  }

  /**
   * Called after the state has been replaced. `isDone` tests whether the new state includes a
   * batch. `version` is that of its slots, if it has any.
   */
  restored(isDone: (session: bigint, number: number) => boolean, version?: number): void {
    for (const { number, routedBy } of [...this.#waiting.values()]) {
      if (!isDone(this.#session, number)) continue;
      // The state does not record whether the batch came before the slots changed, and so was run.
      if (routedBy !== undefined && routedBy !== version) {
        this.#giveUp(number, true, "the slots changed while this member had to copy the state");
      } else for (const requester of this.#take(number)!) requester.fail(replyLost());
    }
    this.sendAgain();
  }

  /**
   * Fails batches that have timed out, and resends the rest if there has been no progress for
   * RESEND_MS. `why` returns the reason for the error reply.
   */
  tick(now: number, why: () => string): void {
    this.scheduler.tick();
    // Without a leader, next() is not called, so the open batch must be sealed here to time out.
    if (this.#requesters.length !== 0 && this.#deadline <= now) this.#seal();
    for (const [number, { deadline, wasSent }] of this.#waiting) {
      if (deadline > now) break;
      this.#timeouts++;
      this.#giveUp(number, wasSent, why());
    }
    this.#isStuck ||= now - this.#progressAt > STUCK_MS;
    if (now - this.#progressAt <= RESEND_MS) return;
    this.#progressAt = now;
    this.sendAgain();
  }

  /**
   * Fails all pending batches because a script is busy, except for the batch that runs the script.
   */
  refuseAll(error: StrictError, running: BatchPlace): void {
    this.#seal();
    for (const [number, { wasSent }] of this.#waiting) {
      if (running.session === this.#session && running.number === number) continue;
      for (const requester of this.#take(number)!) {
        requester.fail(wasSent && requester.writes ? queuedAfterScript() : error);
      }
    }
  }

  /** Fails all pending batches, because none can be committed soon. */
  giveUpAll(why: string): void {
    this.#seal();
    for (const [number, { wasSent }] of this.#waiting) this.#giveUp(number, wasSent, why);
  }

  #newSession(): bigint {
    const { buffer, byteOffset } = this.#random();
    return new DataView(buffer, byteOffset).getBigUint64(0);
  }

  #seal(): void {
    if (this.#requesters.length === 0) return;
    const number = this.#nextNumber++;
    // next() fills in the session and the numbers when it sends the batch.
    const bytes = this.#writer.seal();
    this.#waiting.set(number, {
      number,
      bytes,
      requesters: this.#requesters,
      origins: this.#origins,
      deadline: this.#deadline,
      routedBy: this.#routedBy,
      wasSent: false,
    });
    this.#requesters = [];
    this.#origins = [];
    this.scheduler.batchClosed();
  }

  #giveUp(number: number, wasSent: boolean, why: string): void {
    for (const requester of this.#take(number)!) {
      requester.fail(wasSent ? notAnswered(why, requester.writes) : notRun(why));
    }
  }

  #take(number: number): readonly Requester[] | undefined {
    const batch = this.#waiting.get(number);
    if (batch === undefined) return undefined;
    this.#waiting.delete(number);
    while (this.#floor < this.#nextNumber && !this.#waiting.has(this.#floor)) this.#floor++;
    this.scheduler.clientsAnswered(countClients(batch.requesters));
    this.#waitingBytes = Math.max(0, this.#waitingBytes - batch.bytes.length);
    this.#writer.reuse(batch.bytes);
    return batch.requesters;
  }

  /**
   * Starts a new session after the group has evicted the old session. The result of the batches
   * that were already sent is unknown.
   */
  #restartSession(): void {
    const all = [...this.#waiting.values()];
    const [sent, rest] = [true, false].map((was) => all.filter(({ wasSent }) => wasSent === was));
    this.#waiting.clear();
    this.#session = this.#newSession();
    this.#since = undefined;
    this.#nextNumber = 1;
    this.#floor = 1;
    this.#toSend = 1;
    for (const batch of rest!) {
      const number = this.#nextNumber++;
      this.#waiting.set(number, { ...batch, number });
    }
    const why = "this member was disconnected for too long";
    for (const { requesters, bytes } of sent!) {
      this.#waitingBytes = Math.max(0, this.#waitingBytes - bytes.length);
      this.scheduler.clientsAnswered(countClients(requesters));
      for (const requester of requesters) requester.fail(notAnswered(why, requester.writes));
    }
  }
}

function countClients(requesters: readonly Requester[]): number {
  let count = 0;
  for (const requester of requesters) if (requester !== SAME_REQUESTER) count++;
  return count;
}
