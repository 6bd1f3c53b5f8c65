/**
 * What the clients of this member want done by the log: batches with numbers, so that each is done once however often it is
 * sent. Every member runs the log, so the replies are found here when the batch is applied, and nobody sends them.
 */
import type { Runtime } from "../base/runtime.ts";
import type { LogIndex } from "../raft/position.ts";
import { BatchScheduler } from "./batch-scheduler.ts";
import { type BatchPlace, BatchWriter, type Proposal, placeBatch } from "./entry.ts";
import { notAnswered, notRun, queuedAfterScript, replyLost, type StrictError } from "./error.ts";
import type { Applied, RepliesWanted } from "./machine.ts";
import { type Asker, Replies } from "./replies.ts";

interface Sealed {
  readonly number: number;
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly askers: readonly Asker[];
  /** When it is given up, in ms of Runtime.monotonic(). */
  readonly deadline: number;
  wasSent: boolean;
}

/** Bytes of units in a batch, unless one unit is longer. */
const MAX_BATCH_BYTES = 256 * 1024;
/** Bytes of units from which on a batch waits for no other one. */
const FULL_BYTES = 64 * 1024;
/** After how long without a batch being done all are sent again, in ms. */
const RESEND_MS = 1000;

export interface RequestLimits {
  /** Bytes that may wait for the log, unless it is one unit. */
  readonly maxWaitingBytes: number;
}

export class StrictRequests implements RepliesWanted {
  readonly #limits: RequestLimits;
  readonly #random: () => Uint8Array;
  #session: bigint;
  readonly #writer = new BatchWriter();
  readonly #replies = new Replies();
  readonly scheduler = new BatchScheduler(
    () => this.#waiting.size === 0 && this.#askers.length !== 0 && this.#writer.length < FULL_BYTES,
  );
  /** Of the batch that is open. */
  #askers: Asker[] = [];
  #deadline = 0;
  /** By their numbers, in their order. */
  readonly #waiting = new Map<number, Sealed>();
  #waitingBytes = 0;
  #nextNumber = 1;
  /** The first one that waits, or else the next one. */
  #floor = 1;
  /** The next one that is to be sent. */
  #toSend = 1;
  /** What was applied when the first one was sent of those that wait; undefined: none was. */
  #since: LogIndex | undefined;
  #progressAt = 0;

  /** `random`: eight random bytes each time. */
  constructor(limits: RequestLimits, random: () => Uint8Array) {
    this.#limits = limits;
    this.#random = random;
    this.#session = this.#newSession();
  }

  /** Whether anything waits for the log. */
  get isEmpty(): boolean {
    return this.#waiting.size === 0 && this.#askers.length === 0;
  }

  /** Whether there is a batch that shall leave now: while one is under way, more comes together. So a lone client waits for nobody, and many cost less. */
  get isReady(): boolean {
    return this.#isReady(false);
  }

  /** Whether the open batch has half of a crowd since the last unit, and shall leave before the turn is over. */
  get becomesDue(): boolean {
    return this.#askers.length === this.scheduler.targetSize && this.#isDue();
  }

  /** A crowd has two batches under way: members agree on one half while the other half gets its replies. */
  #isDue(): boolean {
    const half = this.scheduler.targetSize;
    return half !== 0 && this.#askers.length >= half && this.#toSend - this.#floor < 2;
  }

  #isReady(isAgreed: boolean): boolean {
    if (this.isEmpty) return false;
    if (this.#toSend <= this.#floor || this.#writer.length >= FULL_BYTES) return true;
    return this.scheduler.isBusy ? this.#isDue() : isAgreed;
  }

  /** Has a unit done, and tells `asker`; why not, where that is clear at once. */
  add(
    proposal: Proposal,
    asker: Asker,
    clock: Pick<Runtime, "monotonic">,
    timeoutMs: number,
  ): StrictError | undefined {
    const { length } = proposal.bytes;
    if (this.isEmpty) {
      this.#waitingBytes = 0;
      this.#progressAt = clock.monotonic();
      // Nothing is at stake: a session that has been forgotten meanwhile begins again.
      this.#since = undefined;
    } else if (this.#waitingBytes + length > this.#limits.maxWaitingBytes) {
      return notRun("too much waits for the strict databases already (--group-max-waiting)");
    }
    if (this.#writer.length !== 0 && this.#writer.length + length > MAX_BATCH_BYTES) this.#seal();
    if (this.#askers.length === 0) this.#deadline = clock.monotonic() + timeoutMs;
    this.#writer.add(proposal);
    this.#waitingBytes += length;
    this.#askers.push(asker);
    this.scheduler.clientArrived();
    return undefined;
  }

  /**
   * The next batch for the leader, which may change it, and copies it before it returns; undefined: all were sent. `applied`: the last index that
   * is applied here. `isAgreed`: what was sent is committed, and no more under way.
   */
  next(applied: LogIndex, isAgreed = false): Uint8Array | undefined {
    if (!this.#isReady(isAgreed)) return undefined;
    this.#seal();
    while (this.#toSend < this.#nextNumber && !this.#waiting.has(this.#toSend)) this.#toSend++;
    const batch = this.#waiting.get(this.#toSend);
    if (batch === undefined) return undefined;
    this.#since ??= applied;
    batch.wasSent = true;
    const { bytes, number } = batch;
    const floor = this.#floor;
    placeBatch(bytes, { session: this.#session, since: this.#since, number, floor });
    this.#toSend++;
    return bytes;
  }

  /** The leader has no room for the last one now: it is the next one again. */
  notTaken(): void {
    this.#toSend--;
  }

  /** What was sent may be lost. */
  sendAgain(): void {
    this.#toSend = this.#floor;
  }

  repliesTo({ session, number }: BatchPlace): Replies | undefined {
    if (session !== this.#session || !this.#waiting.has(number)) return undefined;
    this.#replies.clear();
    return this.#replies;
  }

  /** An entry was applied here. */
  applied({ batch, turn }: Applied, now: number): void {
    if (batch?.session !== this.#session) return;
    this.#progressAt = now;
    switch (turn) {
      case "now": {
        const askers = this.#take(batch.number);
        if (askers !== undefined) this.#replies.tell(askers);
        return;
      }
      case "early":
        this.sendAgain();
        return;
      case "forgotten":
        this.#beginAnew();
        return;
      case "done":
    }
  }

  /** This member has another state now. `isDone`: whether that has a batch in it. */
  restored(isDone: (session: bigint, number: number) => boolean): void {
    for (const number of [...this.#waiting.keys()]) {
      if (!isDone(this.#session, number)) continue;
      for (const asker of this.#take(number)!) asker.fail(replyLost());
    }
    this.sendAgain();
  }

  /** Gives up what has waited too long, and sends again what was not done for a while. `why`: what the group lacks. */
  tick(now: number, why: () => string): void {
    this.scheduler.tick();
    // Where nobody is known to lead, no batch is sealed to be sent.
    if (this.#askers.length !== 0 && this.#deadline <= now) this.#seal();
    for (const [number, { deadline, wasSent }] of this.#waiting) {
      if (deadline > now) break;
      this.#giveUp(number, wasSent, why());
    }
    if (now - this.#progressAt <= RESEND_MS) return;
    this.#progressAt = now;
    this.sendAgain();
  }

  /** Tells all clients that a script holds them up, except those of the batch that has the script. */
  refuseAll(error: StrictError, running: BatchPlace): void {
    this.#seal();
    for (const [number, { wasSent }] of this.#waiting) {
      if (running.session === this.#session && running.number === number) continue;
      for (const asker of this.#take(number)!) {
        asker.fail(wasSent && asker.writes ? queuedAfterScript() : error);
      }
    }
  }

  /** Nothing will be done soon: gives up everything. */
  giveUpAll(why: string): void {
    this.#seal();
    for (const [number, { wasSent }] of this.#waiting) this.#giveUp(number, wasSent, why);
  }

  #newSession(): bigint {
    const { buffer, byteOffset } = this.#random();
    return new DataView(buffer, byteOffset).getBigUint64(0);
  }

  #seal(): void {
    if (this.#askers.length === 0) return;
    const number = this.#nextNumber++;
    // It is placed when it is sent.
    const bytes = this.#writer.seal();
    const askers = this.#askers;
    const deadline = this.#deadline;
    this.#waiting.set(number, { number, bytes, askers, deadline, wasSent: false });
    this.#askers = [];
    this.scheduler.batchClosed();
  }

  #giveUp(number: number, wasSent: boolean, why: string): void {
    for (const asker of this.#take(number)!) {
      asker.fail(wasSent ? notAnswered(why, asker.writes) : notRun(why));
    }
  }

  #take(number: number): readonly Asker[] | undefined {
    const batch = this.#waiting.get(number);
    if (batch === undefined) return undefined;
    this.#waiting.delete(number);
    while (this.#floor < this.#nextNumber && !this.#waiting.has(this.#floor)) this.#floor++;
    this.scheduler.clientsAnswered(batch.askers.length);
    this.#waitingBytes = Math.max(0, this.#waitingBytes - batch.bytes.length);
    this.#writer.reuse(batch.bytes);
    return batch.askers;
  }

  /** The group has forgotten the session: of what was sent in it nobody knows whether it was done. */
  #beginAnew(): void {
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
    const why = "this member was away for long";
    for (const { askers, bytes } of sent!) {
      this.#waitingBytes = Math.max(0, this.#waitingBytes - bytes.length);
      this.scheduler.clientsAnswered(askers.length);
      for (const asker of askers) asker.fail(notAnswered(why, asker.writes));
    }
  }
}
