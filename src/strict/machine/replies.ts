/**
 * Collects the replies to the proposals of one batch in a reused buffer, until the whole batch has
 * been applied.
 */
import type { BufferPool } from "../../base/buffer-pool.ts";
import { GrowingBytes } from "../../base/growing-bytes.ts";
import type { WaitRequest } from "../../store/waits/wait-request.ts";
import type { StrictError } from "../error.ts";
import type { Proposal } from "../log/entry.ts";

/** The sender of a proposal. Either answer() or fail() is called, exactly once. */
export interface Requester {
  /** Whether the proposal may change data. */
  readonly writes: boolean;
  /** The replies are cut off before they exceed this size. If omitted, there is no limit. */
  readonly limitBytes?: number | undefined;
  /**
   * `replies` is valid only during the call. `waitRequest` is set if a blocking command found no
   * data.
   */
  answer(replies: Uint8Array, waitRequest: WaitRequest | undefined): void;
  /** With slotsMoved(), `unrun` is the proposal. Its bytes are valid only during the call. */
  fail(error: StrictError, unrun?: Proposal): void;
  /** Called before answer() if the replies were cut off at `limitBytes`. */
  cutOff?(): void;
}

/**
 * Stands for the sender of each further segment of a proposal (see Proposal.segments). The requester
 * before it gets the replies, and its limit applies to all of them together.
 */
export const SAME_REQUESTER: Requester = { writes: true, answer() {}, fail() {} };

/** A proposal's wait request, and the promise that delays its replies. */
interface Waits {
  readonly waitRequest: WaitRequest | undefined;
  readonly held: Promise<unknown> | undefined;
}

const FIRST_BYTES = 64 * 1024;

export class Replies {
  readonly #buffer: GrowingBytes;
  /** The end offset of each proposal's replies. */
  #ends: number[] = [];
  /** The waits by proposal index. */
  readonly #waits = new Map<number, Waits>();

  /** The senders of the proposals, if any of them limits its replies. */
  #limited: readonly Requester[] | undefined;
  /** The indexes of the proposals whose replies were cut off. */
  readonly #cut = new Set<number>();
  /** The number of further bytes that the running proposal may append. */
  #leftBytes = Number.POSITIVE_INFINITY;

  constructor(pool?: BufferPool) {
    this.#buffer = new GrowingBytes(FIRST_BYTES, undefined, pool);
  }

  /** Appends reply bytes of the running proposal. The bytes are copied. */
  readonly take = (bytes: Uint8Array): void => {
    this.#leftBytes -= bytes.length;
    if (this.#leftBytes >= 0) this.#buffer.add(bytes);
  };

  /** Applies the limits of the senders to the replies that follow clear(). */
  limitFor(requesters: readonly Requester[]): void {
    if (!requesters.some(({ limitBytes }) => limitBytes !== undefined)) return;
    this.#limited = requesters;
    this.#beginProposal();
  }

  /** Whether there are limits. The proposals must not be joined then. */
  get hasLimits(): boolean {
    return this.#limited !== undefined;
  }

  #beginProposal(): void {
    const requester = this.#limited?.[this.#ends.length];
    if (requester !== SAME_REQUESTER)
      this.#leftBytes = requester?.limitBytes ?? Number.POSITIVE_INFINITY;
  }

  /** The number of reply bytes. */
  get length(): number {
    return this.#buffer.length;
  }

  /**
   * Ends the replies of a proposal. They are not sent before `held` resolves. For joined proposals,
   * `ends` has the end offset of each one's replies, relative to the first.
   */
  end(
    waitRequest: WaitRequest | undefined,
    held?: Promise<unknown>,
    ends?: readonly number[],
  ): void {
    const all = this.#ends;
    const first = all.length;
    if (this.#leftBytes < 0) this.#cut.add(first);
    const from = first === 0 ? 0 : all[first - 1]!;
    if (ends === undefined) all.push(this.#buffer.length);
    else for (const end of ends) all.push(from + end);
    this.#beginProposal();
    if (waitRequest === undefined && held === undefined) return;
    for (let index = first; index < all.length; index++)
      this.#waits.set(index, { waitRequest, held });
  }

  /** All reply bytes, valid until the next clear(). */
  get all(): Uint8Array {
    return this.#buffer.taken;
  }

  /** Passes each proposal's replies to its sender, in order. Long replies are then cleared. */
  deliver(requesters: readonly Requester[]): void {
    let from = 0;
    for (let index = 0; index < requesters.length; index++) {
      const requester = requesters[index]!;
      const first = index;
      while (requesters[index + 1] === SAME_REQUESTER) index++;
      const end = this.#ends[index]!;
      const replies = this.#buffer.bytes.subarray(from, end);
      if (this.#cut.size !== 0 && this.#cut.has(index)) requester.cutOff?.();
      const waits = this.#waits.size === 0 ? undefined : this.#waitsOf(first, index);
      if (waits?.held === undefined) requester.answer(replies, waits?.waitRequest);
      else waits.held.then(requester.answer.bind(requester, replies.slice(), waits.waitRequest));
      from = end;
    }
    if (this.#buffer.isLong) this.clear();
  }

  /** Combines the waits of a proposal's segments. Only a proposal without segments has a request. */
  #waitsOf(first: number, last: number): Waits | undefined {
    if (first === last) return this.#waits.get(first);
    const held: Promise<unknown>[] = [];
    for (let index = first; index <= last; index++) {
      const own = this.#waits.get(index)?.held;
      if (own !== undefined) held.push(own);
    }
    return held.length === 0 ? undefined : { waitRequest: undefined, held: Promise.all(held) };
  }

  /** Gives up the memory of long replies once the running code has returned to the event loop. */
  releaseSoon(): void {
    if (this.#buffer.isLong) void Promise.resolve().then(() => this.clear());
  }

  clear(): void {
    this.#buffer.release();
    this.#limited = undefined;
    this.#leftBytes = Number.POSITIVE_INFINITY;
    if (this.#ends.length !== 0) {
      this.#ends = [];
      if (this.#waits.size !== 0) this.#waits.clear();
      if (this.#cut.size !== 0) this.#cut.clear();
    }
  }
}
