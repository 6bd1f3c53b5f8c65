/**
 * Routes the requests of this member's clients. Reads run on the local table where that is safe,
 * and everything else goes through the Raft log.
 */
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { SessionClient } from "../engine/client.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { Slicer } from "../store/slices/slicer.ts";
import type { WaitRequest } from "../store/waits/wait-request.ts";
import type { Proposal } from "./entry.ts";
import { notRun, StrictError } from "./error.ts";
import { mayEvict, usedAfterFreeing } from "./eviction.ts";
import type { StrictMachine } from "./machine.ts";
import type { StrictMember } from "./member.ts";
import { admissionLimit } from "./memory-limits.ts";
import { Replies, type Requester } from "./replies.ts";
import { NeedsLog } from "./script-time-limit.ts";
import type { LongRead, ProposalTaker } from "./strict-driver.ts";

/** The result of a proposal. */
export interface Done {
  readonly replies: Uint8Array;
  /** Set if the command is a blocking command that found no data. */
  readonly waitRequest: WaitRequest | undefined;
}

export interface ProposalsParts {
  readonly member: StrictMember;
  readonly machine: StrictMachine;
  readonly settings: Settings;
  /** Used to yield to other clients during a long read. If omitted, a long read blocks them. */
  readonly runtime?: Pick<Runtime, "after" | "monotonic" | "nextTurn">;
}

const LIMITS = ["maxBulkBytes", "maxMemoryBytes", "ceilingBytes", "requestTimeoutMs"] as const;
/** The maximum age of the log's time for a local read that depends on the time, in ms. */
const FRESH_MS = 5;
const TEXT = new TextEncoder();
/** A read that costs nothing, and that fails only if no read is possible. */
const BARRIER = TEXT.encode("*1\r\n$6\r\nDBSIZE\r\n");
const MINUS = 45;

export class Proposals implements ProposalTaker {
  readonly #parts: ProposalsParts;
  /** The replies of the last local read. #long is set if its last reply is still being produced. */
  readonly #replies = new Replies();
  #long: LongRead | undefined;
  /** The slicer of the table that was read last. */
  #slicer: { readonly store: EmbeddedStore; readonly slicer: Slicer } | undefined;
  /** Cached copies of the settings that are read for every chunk of input. */
  readonly #limits: Record<(typeof LIMITS)[number], number>;

  constructor(parts: ProposalsParts) {
    this.#parts = parts;
    const { settings } = parts;
    const of = (name: (typeof LIMITS)[number]) => settings.get(name);
    this.#limits = {
      maxBulkBytes: of("maxBulkBytes"),
      maxMemoryBytes: of("maxMemoryBytes"),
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

  /** Returns true if there is enough free memory for a write of this size. */
  hasFreeMemory(bytes: number): boolean {
    const { store } = this.#parts.machine;
    if (store === undefined) return true;
    const { maxMemoryBytes, ceilingBytes } = this.#limits;
    // The request is copied into the kernel's memory, and its data is stored from there.
    if (store.kernel.shrinkTo(admissionLimit(ceilingBytes) - 2 * bytes) === 0) return false;
    if (maxMemoryBytes === 0) return true;
    const most = store.tableLimit(maxMemoryBytes);
    const used = usedAfterFreeing(store, most - bytes) + bytes;
    return used <= most || this.#isEvicted(store, bytes, used - most);
  }

  /**
   * Returns true if the leader will evict keys to fit a write. Until it does, memory use may exceed
   * the limit by as much as may be waiting for the log.
   */
  #isEvicted(store: EmbeddedStore, bytes: number, over: number): boolean {
    const { settings } = this.#parts;
    if (bytes > this.#limits.maxMemoryBytes || over > settings.get("groupMaxWaitingBytes"))
      return false;
    return mayEvict(store, settings.get("maxMemoryPolicy"));
  }

  serve(client: SessionClient, proposal: Proposal, count: number): boolean | LongRead {
    try {
      return this.#serve(client, proposal, count);
    } catch (error) {
      return this.#serve(client, throughLog(proposal, error), count);
    }
  }

  #serve(client: SessionClient, proposal: Proposal, count: number): boolean | LongRead {
    const { member } = this.#parts;
    if (this.#isLocal(proposal)) return this.#send(client, this.#read(proposal, this.#slicerNow()));
    const { outageReason } = member;
    if (outageReason !== undefined) {
      client.send(this.errorReplies(notRun(outageReason), count));
      return true;
    }
    if (this.#needsNoLog(proposal)) {
      const replies = this.#readNow(proposal, this.#slicerNow());
      if (replies !== undefined) return this.#send(client, replies);
      this.#answerLater(client, proposal, count);
      return false;
    }
    const requester = new ClientAsker(this, client, count, !proposal.isRead);
    const refusal = member.order(proposal, requester, this.#limits.requestTimeoutMs);
    if (refusal === undefined) client.awaitAnswer();
    else client.send(this.errorReplies(refusal, count));
    return refusal !== undefined;
  }

  /**
   * Returns `count` copies of the error reply, and counts each as an error. Rethrows any error that
   * is not a StrictError.
   */
  errorReplies(error: unknown, count: number): Uint8Array {
    if (!(error instanceof StrictError)) throw error;
    const replies = TEXT.encode(`-${error.message.replace(/[\r\n]/g, " ")}\r\n`.repeat(count));
    for (let left = count; left > 0; left--) this.#parts.machine.onError(replies);
    return replies;
  }

  #send(client: SessionClient, replies: Uint8Array): true | LongRead {
    const long = this.#long;
    if (replies.length !== 0) client.send(replies);
    return long ?? true;
  }

  /**
   * Runs a proposal with one request, and returns its reply or a promise of it. Failures are
   * returned as error replies.
   */
  perform(proposal: Proposal): Uint8Array | Promise<Uint8Array> {
    try {
      return this.#perform(proposal);
    } catch (error) {
      return this.#perform(throughLog(proposal, error));
    }
  }

  #perform(proposal: Proposal): Uint8Array | Promise<Uint8Array> {
    if (this.#isLocal(proposal)) return this.#read(proposal).slice();
    const { outageReason } = this.#parts.member;
    if (outageReason !== undefined) return this.errorReplies(notRun(outageReason), 1);
    const isRead = this.#needsNoLog(proposal);
    const replies = isRead ? this.#readNow(proposal) : undefined;
    if (replies !== undefined) return replies.slice();
    const later = isRead
      ? this.#readLater(proposal)
      : this.propose(proposal).then((done) => done.replies);
    return later.catch((error: unknown) => this.errorReplies(error, 1));
  }

  /**
   * Runs one read request in slices on any member. A cheap read takes the usual route first, after
   * which the local table is recent enough. So a long read never delays the entries of the log.
   */
  async readInSlices(proposal: Proposal): LaterReply {
    let replies = await this.perform({ ...proposal, bytes: BARRIER });
    if (replies[0] === MINUS) return (reply) => reply.raw(replies);
    let long: LongRead | undefined;
    try {
      await this.#parts.member.whenSettled(() => {
        replies = this.#read(proposal, this.#slicerNow()).slice();
        long = this.#long;
      }, this.#limits.requestTimeoutMs);
    } catch (error) {
      replies = this.errorReplies(error, 1);
    }
    return long?.later ?? ((reply) => reply.raw(replies));
  }

  /** Runs a proposal through the log. Rejects with StrictError. */
  propose(proposal: Proposal): Promise<Done> {
    const { member } = this.#parts;
    const { outageReason } = member;
    if (outageReason !== undefined) return Promise.reject(notRun(outageReason));
    return new Promise((resolve, fail) => {
      const answer = (replies: Uint8Array, waitRequest: WaitRequest | undefined): void =>
        resolve({ replies: replies.slice(), waitRequest });
      const requester = { writes: !proposal.isRead, answer, fail };
      const isFull =
        !proposal.isRead &&
        proposal.isEviction !== true &&
        !this.hasFreeMemory(proposal.bytes.length);
      const refusal = member.order(
        { ...proposal, isFull },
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
  async catchUp(): Promise<void> {
    const { member } = this.#parts;
    try {
      await member.catchUp(this.#limits.requestTimeoutMs);
    } catch {
      throw member.busy ?? notRun(member.reason);
    }
  }

  /**
   * Runs a read under the leader's lease. The replies are valid until the next read. Returns
   * undefined if this member has no lease and must request a read index first.
   */
  #readNow(proposal: Proposal, slicer?: Slicer): Uint8Array | undefined {
    const { member } = this.#parts;
    if (!member.isLinearizable) return undefined;
    const replies = this.#read(proposal, slicer);
    // Check the lease again: the process may have paused, and another member may have become
    // leader. The remaining parts of a long read also reflect this moment.
    if (member.isLinearizable) return replies;
    this.#long?.later.then((write) => write.rest?.abandon());
    return undefined;
  }

  #answerLater(client: SessionClient, proposal: Proposal, count: number): void {
    client.awaitAnswer();
    this.#readLater(proposal)
      .catch((error: unknown) => this.errorReplies(error, count))
      .then((replies) => client.answer(replies));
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

  #read(proposal: Proposal, slicer?: Slicer): Uint8Array {
    this.#replies.clear();
    const outcome = this.#parts.machine.read(proposal, this.#replies.take, slicer);
    this.#long =
      outcome?.later === undefined
        ? undefined
        : { consumed: outcome.consumed, later: outcome.later };
    return this.#replies.all;
  }

  /**
   * Returns a slicer for the current table. The slicer leaves the table's time at the log's time.
   */
  #slicerNow(): Slicer | undefined {
    const { machine, runtime } = this.#parts;
    const { store } = machine;
    if (store === undefined || runtime === undefined) return undefined;
    if (this.#slicer?.store !== store) {
      const time = {
        now: () => store.now,
        monotonic: () => runtime.monotonic(),
        after: runtime.after.bind(runtime),
        ...(runtime.nextTurn && { nextTurn: runtime.nextTurn.bind(runtime) }),
      };
      this.#slicer = { store, slicer: new Slicer(time, store) };
    }
    return this.#slicer.slicer;
  }

  /** Returns true if a proposal is served from the local state, however stale that is. */
  #isLocal({ isRead, reads }: Proposal): boolean {
    const { machine, member } = this.#parts;
    if (!isRead || reads !== "here" || !machine.isSettled) return false;
    return machine.store !== undefined && member.hasState && member.checks?.isWrong !== true;
  }

  /**
   * Returns true if a proposal can be read from a member's state without a log entry. If the result
   * depends on the time, the log's time must be recent.
   */
  #needsNoLog({ database, isRead, reads, readsClock }: Proposal): boolean {
    const { member, machine } = this.#parts;
    if (!isRead || reads === "logged" || machine.store === undefined) return false;
    return (readsClock !== true && !machine.hasVolatile(database)) || member.age < FRESH_MS;
  }
}

/**
 * Returns the proposal marked as a logged read if `error` is NeedsLog. Rethrows any other error.
 */
function throughLog(proposal: Proposal, error: unknown): Proposal {
  if (error instanceof NeedsLog) return { ...proposal, reads: "logged" };
  throw error;
}

/** Delivers the result of `count` pipelined requests to their client. */
class ClientAsker implements Requester {
  readonly #proposals: Proposals;
  readonly #client: SessionClient;
  readonly #count: number;
  readonly writes: boolean;

  constructor(proposals: Proposals, client: SessionClient, count: number, writes: boolean) {
    this.#proposals = proposals;
    this.#client = client;
    this.#count = count;
    this.writes = writes;
  }

  answer(replies: Uint8Array): void {
    this.#client.answer(replies);
  }

  fail(error: StrictError): void {
    this.#client.answer(this.#proposals.errorReplies(error, this.#count));
  }
}
