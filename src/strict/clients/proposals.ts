/**
 * Routes the requests of this member's clients. Reads run on the local table where that is safe,
 * and everything else goes through the Raft log.
 */

import { applicationMs } from "../../base/application-time.ts";
import { Copies } from "../../base/copies.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { inNextTurn, nextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { concat } from "../../codec/concat.ts";
import type { SessionClient } from "../../engine/client.ts";
import type { LaterReply, LateWrite } from "../../engine/kernel-driver.ts";
import { withLoading } from "../../engine/plain-errors.ts";
import { markRefusal } from "../../engine/refusals.ts";
import { ceilingError } from "../../store/capacity.ts";
import type { ContainerLimit } from "../../store/container-limit.ts";
import { type EmbeddedStore, OOM_ERROR } from "../../store/embedded-store.ts";
import { mayEvict } from "../../store/fullness.ts";
import { MAX_REPLY_BYTES } from "../../store/reply.ts";
import { Slicer } from "../../store/slices/slicer.ts";
import type { WaitRequest } from "../../store/waits/wait-request.ts";
import type { MajoritySpace } from "../disk/majority-space.ts";
import { isSlotsMoved, notRun, replyDropped, StrictError, slotsMoved } from "../error.ts";
import type { Proposal } from "../log/entry.ts";
import { SLICE_MS, SLICE_REPLY_BYTES } from "../machine/entry-slices.ts";
import { usedAfterFreeing } from "../machine/eviction.ts";
import type { StrictMachine } from "../machine/machine.ts";
import { admissionLimit } from "../machine/memory-limits.ts";
import type { ReadSlice } from "../machine/proposal-runner.ts";
import { Replies, type Requester } from "../machine/replies.ts";
import type { StrictMember } from "../member.ts";
import { NeedsLog } from "../scripts/script-time-limit.ts";
import type { OwnedSlots } from "../shards/owned-slots.ts";
import type { SlotRouter } from "../shards/slot-router.ts";
import { completeReplies } from "./complete-replies.ts";
import { DistantExpiry } from "./distant-expiry.ts";
import { MAX_UNLIMITED_COMMANDS } from "./pipeline-window.ts";
import type { LongRead, ProposalClient, ProposalTaker, WindowShare } from "./strict-driver.ts";

/** The result of a proposal. */
export interface Done {
  readonly replies: Uint8Array;
  /** Set if the command is a blocking command that found no data. */
  readonly waitRequest: WaitRequest | undefined;
}

/** Receives the result of pipelined requests. See Requester. */
export interface Recipient {
  answer(replies: Uint8Array): void;
  fail(error: unknown, unrun?: Proposal): void;
}

export interface ProposalsParts {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly settings: Settings;
  /** Returns the limit that follows from the container, if the node has one. */
  readonly containerLimit?: (() => ContainerLimit | undefined) | undefined;
  readonly space?: Pick<MajoritySpace, "growthError" | "writeError"> | undefined;
  /** Used to yield to other clients during a long read. If omitted, a long read blocks them. */
  readonly runtime?: Pick<Runtime, "after" | "application" | "buffers" | "monotonic" | "nextTurn">;
  /** Undefined without shards. */
  readonly router?:
    | Pick<SlotRouter, "slots" | "owns" | "whenOwned" | "isForwarded" | "divide">
    | undefined;
}

interface TimeRead extends Pick<Proposal, "routedBy"> {
  /** When it was proposed, in ms of Runtime.monotonic(). */
  readonly at: number;
  readonly applied: Promise<unknown>;
}

const LIMITS = ["maxBulkBytes", "maxRequestBytes", "ceilingBytes", "requestTimeoutMs"] as const;
/** The maximum age of the log's time for a local read that depends on the time, in ms. */
const FRESH_MS = 5;
const TEXT = new TextEncoder();
/** A read that costs nothing, and that fails only if no read is possible. */
const BARRIER = TEXT.encode("*1\r\n$6\r\nDBSIZE\r\n");
/** The same while keys are hidden, because DBSIZE must then count the keys. */
const BARRIER_IF_HIDDEN = TEXT.encode("*2\r\n$4\r\nSCAN\r\n$1\r\n0\r\n");
const MINUS = 45;
const NOTHING = new Uint8Array(0);

export class Proposals implements ProposalTaker {
  readonly #parts: ProposalsParts;
  /** The replies of the last local read. #long is set if the read is unfinished. */
  readonly #replies: Replies;
  #long: LongRead | undefined;
  /** Set while a single read sends its reply directly, which saves a copy of a large value. */
  #recipient: SessionClient | undefined;
  /** True once the lease has been confirmed for that reply. */
  #isSending = false;
  /** The slice for the table that was read last. */
  #slice: (ReadSlice & { readonly store: EmbeddedStore }) | undefined;
  /** The time after the first command on the host of the running read. */
  #sliceAt: number | undefined;
  /** The latest read that was proposed only to supply the time. */
  #timeRead: TimeRead | undefined;
  readonly #distantExpiry: DistantExpiry;
  readonly #copies = new Copies();
  /** Cached copies of the settings that are read for every chunk of input. */
  readonly #limits: Record<(typeof LIMITS)[number], number>;

  constructor(parts: ProposalsParts) {
    this.#parts = parts;
    this.#replies = new Replies(parts.runtime?.buffers);
    this.#distantExpiry = new DistantExpiry(parts.machine);
    const { settings } = parts;
    const of = (name: (typeof LIMITS)[number]) => settings.get(name);
    this.#limits = {
      maxBulkBytes: of("maxBulkBytes"),
      maxRequestBytes: of("maxRequestBytes"),
      ceilingBytes: of("ceilingBytes"),
      requestTimeoutMs: of("requestTimeoutMs"),
    };
    for (const name of LIMITS) {
      settings.onChange(name, (value) => {
        this.#limits[name] = value;
      });
    }
  }

  get maxBulkBytes(): number {
    return this.#limits.maxBulkBytes;
  }

  get maxRequestBytes(): number {
    return this.#limits.maxRequestBytes;
  }

  get maxProposalBytes(): number {
    return this.#parts.member.maxProposalBytes;
  }

  get replyLimitBytes(): number {
    return this.#parts.machine.store?.replyLimitBytes ?? MAX_REPLY_BYTES;
  }

  get settledStore(): EmbeddedStore | undefined {
    const { machine } = this.#parts;
    return machine.isSettled ? machine.store : undefined;
  }

  get slots(): OwnedSlots | "none" | undefined {
    const { router } = this.#parts;
    return router && (router.slots ?? "none");
  }

  /** The run time of the entry whose replies are being delivered, in ms. */
  get entryMs(): number {
    return this.#parts.member.entryMs;
  }

  /** Returns the limit for the replies of a proposal with this many costly commands, if any. */
  replyLimitFor(commands: number): number | undefined {
    if (commands <= MAX_UNLIMITED_COMMANDS) return undefined;
    const { settings, machine } = this.#parts;
    return Math.max(machine.store?.replyLimitBytes ?? 0, settings.get("inFlightBudgetBytes"));
  }

  admits(bytes: number, grows: boolean): boolean {
    return (grows ? this.growthError(bytes) : this.#parts.space?.writeError(false)) === undefined;
  }

  /** Returns the error with which a write of this size is refused, or undefined if it fits. */
  growthError(bytes: number): string | undefined {
    return this.memoryError(bytes) ?? this.#parts.space?.growthError(bytes);
  }

  /** Like growthError(), but ignores the disks. */
  memoryError(bytes: number): string | undefined {
    const { machine, settings } = this.#parts;
    const { store } = machine;
    if (store === undefined) return undefined;
    if (!this.#fitsBelowCeiling(store, bytes)) return ceilingError(settings, store.advice);
    const container = this.#parts.containerLimit?.();
    if (container?.admits(store, bytes) === false) return container.error;
    const { memoryLimitBytes } = settings;
    if (memoryLimitBytes === 0) return undefined;
    const most = store.tableLimit(memoryLimitBytes);
    const used = usedAfterFreeing(store, most - bytes) + bytes;
    if (used <= most || this.#isEvicted(store, bytes, used - most)) return undefined;
    return (settings.isLimitedByContainer && container?.error) || OOM_ERROR;
  }

  #fitsBelowCeiling(store: EmbeddedStore, bytes: number): boolean {
    const { ceilingBytes } = this.#limits;
    if (store.kernel.shrinkTo(admissionLimit(ceilingBytes, bytes, false)) !== 0) return true;
    if (!mayEvict(store, this.#parts.settings.get("maxMemoryPolicy"))) return false;
    return store.kernel.shrinkTo(admissionLimit(ceilingBytes, bytes, true)) !== 0;
  }

  /**
   * Returns true if the leader will evict keys to fit a write. Until it does, memory use may exceed
   * the limit by as much as may be waiting for the log.
   */
  #isEvicted(store: EmbeddedStore, bytes: number, over: number): boolean {
    const { settings } = this.#parts;
    if (bytes > settings.memoryLimitBytes || over > settings.get("groupMaxWaitingBytes"))
      return false;
    return mayEvict(store, settings.get("maxMemoryPolicy"));
  }

  serve(
    client: SessionClient,
    proposal: Proposal,
    count: number,
    share?: WindowShare,
  ): boolean | LongRead {
    proposal.routedBy = this.#parts.machine.slots?.version;
    try {
      return this.#serve(client, proposal, count, share);
    } catch (error) {
      return this.#order(client, throughLog(proposal, error), count, share);
    }
  }

  #serve(
    client: SessionClient,
    proposal: Proposal,
    count: number,
    share: WindowShare | undefined,
  ): boolean | LongRead {
    const { member } = this.#parts;
    if (this.#isLocal(proposal)) return this.#send(client, this.#read(proposal, this.#sliceNow()));
    const { outageReason } = member;
    if (outageReason !== undefined) {
      client.send(this.failureFor(client, notRun(outageReason), count));
      return true;
    }
    if (proposal.isRead && proposal.reads !== "logged") {
      const needsLog = !this.#needsNoLog(proposal);
      // A script or an earlier command may still turn out to need the log.
      const isSingle = count === 1 && !proposal.runsLua && client.session.observer === undefined;
      const recipient = isSingle ? client : undefined;
      const replies = needsLog ? undefined : this.#readNow(proposal, this.#sliceNow(), recipient);
      if (replies !== undefined) return this.#send(client, replies);
      client.awaitAnswer();
      // The socket's buffer is valid only during this turn.
      const copy = { ...proposal, bytes: this.#copies.of(proposal.bytes) };
      void this.#answerLater(client, copy, count, this.#untilRecent(copy, needsLog));
      return false;
    }
    return this.#order(client, proposal, count, share);
  }

  /** Resolves when the local table is recent enough for a read. Rejects with StrictError. */
  #untilRecent(read: Proposal, needsLog: boolean): Promise<unknown> {
    const { member, machine } = this.#parts;
    if (!needsLog) {
      if (machine.hasVolatile(read.database)) return this.catchUp();
      // The entries that this member has yet to apply may set the first expiry.
      return this.catchUp().then(
        (): unknown => this.#needsNoLog(read) || this.#untilRecent(read, true),
      );
    }
    const isCovered = () => this.#distantExpiry.covers(read, member.age);
    if (member.isLinearizable || !isCovered()) return this.#advanceTime(read);
    const { index } = machine;
    // The entries that this member has yet to apply may set an earlier expiry.
    return this.catchUp().then(
      (): unknown => machine.index === index || isCovered() || this.#advanceTime(read),
    );
  }

  /** Resolves when an entry with a recent time has been applied. Rejects with StrictError. */
  #advanceTime(read: Proposal): Promise<unknown> {
    const { member, runtime } = this.#parts;
    const { routedBy } = read;
    const at = runtime === undefined ? Number.NaN : applicationMs(runtime);
    const pending = this.#timeRead;
    const isRecent =
      pending && pending.routedBy === routedBy && Math.abs(at - pending.at) < FRESH_MS;
    // A leader with a lease lacks only the time, so its reads can share an earlier entry.
    if (isRecent && member.isLinearizable) return pending.applied;
    // Only a cheap read enters the log and supplies the time, because an entry cannot stop early.
    const applied = this.propose({
      ...read,
      bytes: this.#barrier,
      runsLua: false,
      origin: undefined,
    });
    this.#timeRead = { at, routedBy, applied };
    return applied;
  }

  /**
   * Runs a proposal on one state of the table. A read gets a single slice, so its last replies may be
   * missing, and it fails with NeedsLog if a script is slow. The proposal's bytes must stay valid.
   * May call `to` before it returns.
   */
  serveOnce(
    proposal: Proposal,
    count: number,
    share: WindowShare | undefined,
    to: Recipient,
  ): void {
    const { member, machine } = this.#parts;
    proposal.routedBy = machine.slots?.version;
    if (this.#isLocal(proposal)) to.answer(this.#readOneSlice(proposal));
    else if (member.outageReason !== undefined) to.fail(notRun(member.outageReason));
    else if (proposal.isRead && proposal.reads !== "logged") this.#readOnce(proposal, to);
    else {
      const requester = new ClientAsker(this, to, count, !proposal.isRead, share);
      const refusal = member.order(proposal, requester, this.#limits.requestTimeoutMs);
      if (refusal !== undefined) to.fail(refusal);
    }
  }

  #readOnce(proposal: Proposal, to: Recipient): void {
    const { member } = this.#parts;
    const needsLog = !this.#needsNoLog(proposal);
    let replies: Uint8Array | undefined;
    try {
      if (!needsLog) replies = this.#readNow(proposal, this.#sliceNow());
    } catch (error) {
      to.fail(error);
      return;
    }
    if (replies !== undefined) {
      this.#abandonLong();
      to.answer(replies);
      return;
    }
    const read = () => this.#readOneSlice(proposal).slice();
    this.#untilRecent(proposal, needsLog)
      .then(() => member.whenSettled(read, this.#limits.requestTimeoutMs))
      .then(to.answer, to.fail);
  }

  #readOneSlice(proposal: Proposal): Uint8Array {
    const replies = this.#read(proposal, this.#sliceNow());
    this.#abandonLong();
    return replies;
  }

  /** Discards the rest of the last local read, if it is unfinished. */
  #abandonLong(): void {
    this.#long?.later.then((write) => write.rest?.abandon());
  }

  /** Sends a client's proposal to the log. Returns true if it was refused, and has been answered. */
  #order(client: SessionClient, proposal: Proposal, count: number, share?: WindowShare): boolean {
    const to: Recipient = {
      answer: (replies) => client.answer(replies),
      fail: (error, unrun) => this.#answerFailed(client, count, error, unrun),
    };
    const requester = new ClientAsker(this, to, count, !proposal.isRead, share);
    const refusal = this.#parts.member.order(proposal, requester, this.#limits.requestTimeoutMs);
    if (refusal === undefined) client.awaitAnswer();
    else client.send(this.failureFor(client, refusal, count));
    return refusal !== undefined;
  }

  /**
   * Returns `count` copies of the error reply, and counts each as an error unless it answers a probe.
   * Rethrows any error that is not a StrictError. `client` is required if the command may be a probe,
   * or may have been forwarded to this shard.
   */
  errorReplies(error: unknown, count: number, client?: ProposalClient): Uint8Array {
    if (!(error instanceof StrictError)) throw error;
    if (isSlotsMoved(error)) client?.onSlotsMoved?.();
    const replies = TEXT.encode(`-${error.message.replace(/[\r\n]/g, " ")}\r\n`.repeat(count));
    if (client?.origin?.isProbe === true) return replies;
    for (let left = count; left > 0; left--) this.#parts.machine.onError(replies);
    return replies;
  }

  /** Like errorReplies(), for a client of the fast path. Marks the client if it is refused. */
  failureFor(client: SessionClient, error: unknown, count: number): Uint8Array {
    const replies = this.errorReplies(error, count);
    markRefusal(client.session.origin, replies);
    return withLoading(client.session.origin, replies);
  }

  /**
   * Answers a client's pipeline that has failed. If it was not run because the slots have changed,
   * its commands are routed again.
   */
  #answerFailed(client: SessionClient, count: number, error: unknown, unrun?: Proposal): void {
    const { router } = this.#parts;
    if (!unrun || !router || !isSlotsMoved(error)) {
      client.answer(this.failureFor(client, error, count));
      return;
    }
    if (router.isForwarded(client.session)) {
      const requests = unrun.bytes.slice();
      client.answerInPart(Promise.resolve(Object.assign(() => {}, { unrun: () => requests })));
      return;
    }
    const replies = router.divide(client.session, unrun).map((one) => this.perform(one));
    void Promise.all(replies).then((all) => {
      for (const reply of all) markRefusal(client.session.origin, reply);
      client.answer(withLoading(client.session.origin, concat(all)));
    });
  }

  /**
   * Notes the version of the slots in a proposal. Returns undefined if the proposal can run now, and
   * otherwise the promise of SlotRouter.whenOwned().
   */
  #route(proposal: Proposal): Promise<void> | undefined {
    const { machine, router } = this.#parts;
    const { slot } = proposal;
    if (slot === undefined) {
      proposal.routedBy ??= machine.slots?.version;
      return undefined;
    }
    proposal.routedBy = machine.slots?.version;
    if (router!.owns(slot)) return undefined;
    return router!.whenOwned(slot, this.#limits.requestTimeoutMs, proposal.isEncrypted);
  }

  #send(client: SessionClient, replies: Uint8Array): true | LongRead {
    const long = this.#long;
    if (replies.length !== 0) client.send(replies);
    return long ?? true;
  }

  /**
   * Runs a proposal with one request, and returns its reply or a promise of it. Failures are
   * returned as error replies. For `client`, see errorReplies().
   */
  perform(proposal: Proposal, client?: ProposalClient): Uint8Array | Promise<Uint8Array> {
    const owned = this.#route(proposal);
    if (owned !== undefined) {
      return owned.then(
        () => this.perform(proposal, client),
        (error: unknown) => this.errorReplies(error, 1),
      );
    }
    try {
      return this.#perform(proposal, client);
    } catch (error) {
      return this.#perform(throughLog(proposal, error), client);
    }
  }

  #perform(proposal: Proposal, client?: ProposalClient): Uint8Array | Promise<Uint8Array> {
    if (this.#isLocal(proposal)) return this.#read(proposal).slice();
    const { outageReason } = this.#parts.member;
    if (outageReason !== undefined) return this.errorReplies(notRun(outageReason), 1, client);
    const isRead = this.#needsNoLog(proposal);
    const replies = isRead ? this.#readNow(proposal) : undefined;
    if (replies !== undefined) return replies.slice();
    const later = isRead
      ? this.#readLater(proposal)
      : this.propose(proposal).then((done) => done.replies);
    return later.catch((error: unknown) =>
      mayRouteAgain(proposal, error)
        ? this.perform(proposal, client)
        : this.errorReplies(error, 1, client),
    );
  }

  /**
   * Runs one read request in slices on any member. A cheap read takes the usual route first, after
   * which the local table is recent enough. So a long read never delays the entries of the log.
   */
  async readInSlices(proposal: Proposal, client?: ProposalClient): LaterReply {
    let replies = await this.perform({ ...proposal, bytes: this.#barrier }, client);
    if (replies[0] === MINUS) return (reply) => reply.raw(replies);
    let long: LongRead | undefined;
    try {
      await this.#parts.member.whenSettled(() => {
        replies = this.#read(proposal, this.#sliceNow()).slice();
        long = this.#long;
      }, this.#limits.requestTimeoutMs);
    } catch (error) {
      replies = this.errorReplies(error, 1, client);
    }
    return long?.later ?? ((reply) => reply.raw(replies));
  }

  /** Runs a proposal through the log. Rejects with StrictError. */
  propose(proposal: Proposal): Promise<Done> {
    const owned = this.#route(proposal);
    if (owned !== undefined) return owned.then(() => this.propose(proposal));
    const done = this.#propose(proposal);
    if (proposal.slot === undefined) return done;
    return done.catch((error: unknown) => {
      if (mayRouteAgain(proposal, error)) return this.propose(proposal);
      throw error;
    });
  }

  #propose(proposal: Proposal): Promise<Done> {
    const { member } = this.#parts;
    const { outageReason } = member;
    if (outageReason !== undefined) return Promise.reject(notRun(outageReason));
    return new Promise((resolve, fail) => {
      const mayGrow = !proposal.isRead && proposal.isEviction !== true;
      const memoryError = mayGrow ? this.growthError(proposal.bytes.length) : undefined;
      const answer = (replies: Uint8Array, waitRequest: WaitRequest | undefined): void =>
        resolve({ replies: withMemoryError(replies, memoryError), waitRequest });
      const requester = { writes: !proposal.isRead, answer, fail };
      const refusal = member.order(
        { ...proposal, isFull: memoryError !== undefined },
        requester,
        this.#limits.requestTimeoutMs,
      );
      if (refusal !== undefined) fail(refusal);
    });
  }

  /**
   * Resolves when this member has applied every write acknowledged before the call. Rejects with
   * StrictError.
   */
  catchUp(): Promise<void> {
    const { member } = this.#parts;
    return member.catchUp(this.#limits.requestTimeoutMs).catch(() => {
      throw member.busy ?? notRun(member.reason);
    });
  }

  /**
   * Runs a read under the leader's lease. The replies are valid until the next read. Returns
   * undefined if this member has no lease and must request a read index first. The replies
   * go to `recipient` instead, if there is one.
   */
  #readNow(
    proposal: Proposal,
    slice?: ReadSlice,
    recipient?: SessionClient,
  ): Uint8Array | undefined {
    const { member } = this.#parts;
    if (!member.isLinearizable) return undefined;
    this.#recipient = recipient;
    this.#isSending = false;
    let replies: Uint8Array;
    try {
      replies = this.#read(proposal, slice);
    } finally {
      this.#recipient = undefined;
    }
    // Check the lease again: the process may have paused, and another member may have become
    // leader. The remaining parts of a long read also reflect this moment.
    if (this.#isSending || member.isLinearizable) return replies;
    this.#abandonLong();
    return undefined;
  }

  /** Takes the next bytes of a read's replies. The table does not change until the read returns. */
  readonly #take = (bytes: Uint8Array): void => {
    const recipient = this.#recipient;
    if (recipient !== undefined && this.#replies.length === 0)
      this.#isSending ||= this.#parts.member.isLinearizable;
    if (recipient !== undefined && this.#isSending) recipient.send(bytes);
    else this.#replies.take(bytes);
  };

  /** Answers a client's reads slice by slice, once the local table is `recent` enough. */
  async #answerLater(
    client: SessionClient,
    proposal: Proposal,
    count: number,
    recent?: Promise<unknown>,
  ): Promise<void> {
    const { member, machine } = this.#parts;
    let long: LongRead | undefined;
    const read = () => {
      const view = this.#read(proposal, this.#sliceNow());
      long = this.#long;
      return view;
    };
    let replies: Uint8Array;
    try {
      await recent;
      replies = machine.isSettled
        ? read()
        : await member.whenSettled(() => read().slice(), this.#limits.requestTimeoutMs);
    } catch (error) {
      if (!(error instanceof NeedsLog)) this.#answerFailed(client, count, error, proposal);
      else if (this.#order(client, throughLog(proposal, error), count)) client.answer(NOTHING);
      return;
    }
    if (long === undefined) return client.answer(replies);
    const rest = { ...proposal, bytes: proposal.bytes.subarray(long.consumed) };
    const left = count - completeReplies(replies).count - (long.hasReply ? 1 : 0);
    const next = () => void this.#answerLater(client, rest, left);
    if (replies.length !== 0) client.send(replies);
    client.answerInPart(long.later, rest.bytes.length === 0 ? undefined : next);
  }

  async #readLater(proposal: Proposal): Promise<Uint8Array> {
    // The socket's buffer is valid only during this turn.
    const copy = { ...proposal, bytes: proposal.bytes.slice() };
    const { member } = this.#parts;
    await this.catchUp();
    try {
      return await member.whenSettled(
        () => this.#read(copy).slice(),
        this.#limits.requestTimeoutMs,
      );
    } catch (error) {
      return (await this.propose(throughLog(copy, error))).replies;
    }
  }

  #read(proposal: Proposal, slice?: ReadSlice): Uint8Array {
    const { machine, runtime, router } = this.#parts;
    const { slot, routedBy } = proposal;
    if (slot === undefined ? machine.isStale(routedBy) : !router!.owns(slot)) throw slotsMoved();
    this.#replies.clear();
    this.#sliceAt = undefined;
    this.#long = undefined;
    const outcome = machine.read(proposal, this.#take, slice);
    this.#replies.releaseSoon();
    if (outcome === undefined) return this.#replies.all;
    const { consumed, later } = outcome;
    if (later !== undefined) this.#long = { consumed, later, hasReply: true };
    else if (slice !== undefined && consumed < proposal.bytes.length) {
      const pause = nextTurn(runtime!).then((): LateWrite => () => {});
      this.#long = { consumed, later: pause, hasReply: false };
    }
    return this.#replies.all;
  }

  /**
   * Returns the slice for the current table. Its slicer leaves the table's time at the log's time.
   */
  #sliceNow(): ReadSlice | undefined {
    const { machine, runtime } = this.#parts;
    const { store } = machine;
    if (store === undefined || runtime === undefined) return undefined;
    if (this.#slice?.store !== store) {
      const time = {
        now: () => store.now,
        monotonic: () => runtime.monotonic(),
        after: runtime.after.bind(runtime),
        nextTurn: (task: () => void) => inNextTurn(runtime, () => this.#whenWhole(task)),
      };
      this.#slice = {
        store,
        slicer: new Slicer(time, store),
        isFull: (moreBytes) => this.#replies.length + moreBytes >= SLICE_REPLY_BYTES,
        isOver: () => {
          const now = runtime.monotonic();
          this.#sliceAt ??= now;
          return now - this.#sliceAt >= SLICE_MS;
        },
      };
    }
    return this.#slice;
  }

  /**
   * Runs a later slice of a long read when no entry is partly applied, because some reads start again
   * on the current data.
   */
  #whenWhole(task: () => void): void {
    const { machine, member } = this.#parts;
    // During an outage the entry may never end, and the client must not wait forever.
    if (machine.isSettled || (member.outageReason ?? member.busy) !== undefined) task();
    else void machine.nextChance().then(() => this.#whenWhole(task));
  }

  get #barrier(): Uint8Array {
    return this.#parts.machine.store?.hidden === undefined ? BARRIER : BARRIER_IF_HIDDEN;
  }

  /** Returns true if a proposal is served from the local state, however stale that is. */
  #isLocal({ isRead, reads }: Proposal): boolean {
    const { machine, member } = this.#parts;
    if (!isRead || reads !== "here" || !machine.isSettled) return false;
    void member.idle.attend();
    return machine.store !== undefined && member.hasState && member.checks?.isWrong !== true;
  }

  /**
   * Returns true if a proposal can be read from a member's state without a log entry. If the result
   * depends on the time, the log's time must be recent.
   */
  #needsNoLog(proposal: Proposal): boolean {
    const { database, isRead, reads, readsClock } = proposal;
    const { member, machine } = this.#parts;
    if (!isRead || reads === "logged" || machine.store === undefined) return false;
    if (readsClock !== true && !machine.hasVolatile(database)) return true;
    const { age } = member;
    return age < FRESH_MS || (member.isLinearizable && this.#distantExpiry.covers(proposal, age));
  }
}

/**
 * Returns the proposal marked as a logged read if `error` is NeedsLog. Rethrows any other error.
 */
function throughLog(proposal: Proposal, error: unknown): Proposal {
  if (error instanceof NeedsLog) return { ...proposal, reads: "logged" };
  throw error;
}

/**
 * Returns a copy of the replies in which a script's OOM error names the limit of this member. The script
 * itself gets Redis's text, which is the same on all members.
 */
function withMemoryError(replies: Uint8Array, error: string | undefined): Uint8Array {
  const length = OOM_ERROR.length + 1;
  if (error === undefined || latin1(replies.subarray(0, length)) !== `-${OOM_ERROR}`) {
    return replies.slice();
  }
  return concat([fromLatin1(`-${error}`), replies.subarray(length)]);
}

const mayRouteAgain = ({ slot }: Proposal, error: unknown): boolean =>
  slot !== undefined && isSlotsMoved(error);

/** Delivers the result of `count` pipelined requests to their client. */
class ClientAsker implements Requester {
  readonly #proposals: Proposals;
  readonly #to: Recipient;
  readonly #count: number;
  readonly #share: WindowShare | undefined;
  #isCutOff = false;
  readonly writes: boolean;
  readonly limitBytes: number | undefined;

  constructor(
    proposals: Proposals,
    to: Recipient,
    count: number,
    writes: boolean,
    share: WindowShare | undefined,
  ) {
    this.#proposals = proposals;
    this.#to = to;
    this.#count = count;
    this.#share = share;
    this.writes = writes;
    // Reads have no share if a slow script has sent them to the log.
    this.limitBytes = proposals.replyLimitFor(share?.commands ?? (writes ? 0 : count));
  }

  cutOff(): void {
    this.#isCutOff = true;
  }

  answer(replies: Uint8Array): void {
    const bytes = this.#isCutOff ? Number.POSITIVE_INFINITY : replies.length;
    this.#share?.window.applied(this.#share.commands, bytes, this.#proposals.entryMs);
    this.#to.answer(this.#isCutOff ? this.#completed(replies) : replies);
  }

  /** Replaces the incomplete and the missing replies with errors. */
  #completed(replies: Uint8Array): Uint8Array {
    const { count, length } = completeReplies(replies);
    const errors = this.#proposals.errorReplies(
      replyDropped(this.limitBytes!),
      this.#count - count,
    );
    return concat([replies.subarray(0, length), errors]);
  }

  fail(error: StrictError, unrun?: Proposal): void {
    this.#to.fail(error, unrun);
  }
}
