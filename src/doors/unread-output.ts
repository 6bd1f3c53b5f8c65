// Counts the memory of the output that clients have not read, and disconnects the clients that have
// stopped reading while a limit is exceeded.

import type { BufferPool } from "../base/buffer-pool.ts";
import type { PauseDetector } from "../base/pause-detector.ts";
import { ASSURED_SHARE, type BudgetLimits, lightBytes } from "./flight-budget.ts";
import { SharedBlocks } from "./shared-blocks.ts";

/** The parts of a connection that are needed to count its output. */
export interface Reader {
  readonly session: { readonly noEvict: boolean };
  /** The memory of its output, without the blocks that clients share. */
  readonly heldOutputBytes: number;
  /** The size of its unread and expected replies, and (next field) of its unread pushes. */
  readonly heldReplyBytes: number;
  readonly unreadPushBytes: number;
  /** When the client last read some of its pending output. */
  readonly takenAt: number;
  /** True if the client is being disconnected because it does not read. */
  readonly isCutOff: boolean;
  /**
   * Records whether the client is reading its output, and returns the bytes still pending. `now` is
   * in ms since the epoch.
   */
  noteTaken(now: number): number;
  /** Disconnects a client that does not read. The default is the limit of a single client. */
  cutOff(exceeded?: string, limit?: "budget"): void;
}

/** The other memory that counts against the budget. */
export interface BudgetUse {
  readonly inputBytes: number;
  readonly all: { readonly size: number };
}

interface Account {
  bytes: number;
  replyBytes: number;
  /** The time for which the client has read nothing, and its longest earlier pause, in ms. */
  stalledMs: number;
  longestPauseMs: number;
  /** When the account was opened, in ms since the epoch. */
  readonly openedAt: number;
}

/** The shortest pause after which a client counts as stalled before `stalledRequestMs`, in ms. */
const MIN_STALL_MS = { pushes: 200, replies: 1000 } as const;
/** A slow client reads in bursts. It has stalled after this multiple of its longest pause. */
const PAUSES = 4;
/** A longer time between two ticks is a pause of this process, and not of its clients. */
const MAX_TICK_MS = 150;
/** Replies of an unforeseen size may take this multiple of the budget. */
const MAX_OVERDRAFT = 1.25;
/** Between two ticks, stalled clients are looked for whenever this share of the budget is added. */
const SEARCH_SHARE = 1 / 64;

export class UnreadOutput<Connection extends Reader> {
  readonly blocks: SharedBlocks;
  /** The total size of the unread and expected replies. */
  replyBytes = 0;
  readonly #limits: BudgetLimits & { readonly outputLimitBytes: number };
  readonly #use: BudgetUse;
  readonly #pauses: PauseDetector;
  /** The clients that have, or recently had, a large amount of output. */
  readonly #accounts = new Map<Connection, Account>();
  #ownBytes = 0;
  /** The total after the last search for stalled clients. */
  #searchedBytes = 0;

  constructor(
    limits: BudgetLimits & { readonly outputLimitBytes: number },
    use: BudgetUse,
    pauses: PauseDetector,
    pool: BufferPool | undefined,
  ) {
    this.#limits = limits;
    this.#use = use;
    this.#pauses = pauses;
    this.blocks = new SharedBlocks(pool);
  }

  get isEmpty(): boolean {
    return this.#accounts.size === 0;
  }

  /** The memory of all output. A push that several clients share counts once. */
  get bytes(): number {
    return this.#ownBytes + this.blocks.bytes;
  }

  /** True if the budget is exceeded, and replies are a cause of that. */
  get delaysReplies(): boolean {
    return this.replyBytes !== 0 && this.#isCause(this.replyBytes);
  }

  get #excessBytes(): number {
    return this.bytes + this.#use.inputBytes - this.#limits.inFlightBudgetBytes;
  }

  #isCause(bytes: number): boolean {
    return this.#excessBytes > 0 && bytes > this.#limits.inFlightBudgetBytes * ASSURED_SHARE;
  }

  /** Counts the output of a client that has a large amount of it. */
  note(connection: Connection, now: number): void {
    if (!this.#accounts.has(connection)) {
      this.#accounts.set(connection, {
        bytes: 0,
        replyBytes: 0,
        stalledMs: 0,
        longestPauseMs: 0,
        openedAt: now,
      });
      connection.noteTaken(now);
    }
    this.recount(connection);
    const step = this.#limits.inFlightBudgetBytes * SEARCH_SHARE;
    if (this.bytes > this.#searchedBytes + step) this.#cutOffEarly();
  }

  /** Updates the totals after a client's output has changed. */
  recount(connection: Connection): void {
    const account = this.#accounts.get(connection);
    if (account === undefined) return;
    const { heldOutputBytes, heldReplyBytes } = connection;
    this.#ownBytes += heldOutputBytes - account.bytes;
    this.replyBytes += heldReplyBytes - account.replyBytes;
    account.bytes = heldOutputBytes;
    account.replyBytes = heldReplyBytes;
  }

  /** Records that the network has taken all output that a client's stream had buffered. */
  drained(connection: Connection): void {
    const account = this.#accounts.get(connection);
    if (account === undefined) return;
    endPause(account);
    this.recount(connection);
  }

  remove(connection: Connection): void {
    const account = this.#accounts.get(connection);
    if (account === undefined) return;
    this.#accounts.delete(connection);
    this.#ownBytes -= account.bytes;
    this.replyBytes -= account.replyBytes;
  }

  /** Checks which clients are reading, and enforces the limits. `now` is in ms since the epoch. */
  tick(now: number): void {
    const runningMs = this.#pauses.runningMs(MAX_TICK_MS);
    const expired = new Map<Connection, number>();
    for (const [connection, account] of this.#accounts) {
      const { takenAt } = connection;
      const bytes = connection.noteTaken(now);
      const elapsedMs = Math.min(runningMs, Math.abs(now - account.openedAt));
      if (bytes !== 0 && connection.takenAt === takenAt) account.stalledMs += elapsedMs;
      else endPause(account);
      this.recount(connection);
      if (bytes + account.bytes === 0) this.remove(connection);
      else if (bytes !== 0 && now - connection.takenAt >= this.#limits.stalledRequestMs)
        expired.set(connection, bytes);
    }
    this.#cutOffEarly();
    const isOver = this.#excessBytes > 0;
    for (const [connection, bytes] of expired) {
      if (bytes > this.#limits.outputLimitBytes) connection.cutOff();
      else if (isOver && !connection.session.noEvict) this.#cutOff(connection);
    }
  }

  /**
   * Nothing can delay a push, and not every large reply can be foreseen. So the stalled clients that
   * they pile up for do not get the whole `stalledRequestMs`.
   */
  #cutOffEarly(): void {
    this.#searchedBytes = this.bytes;
    if (this.#excessBytes <= 0) return;
    const budget = this.#limits.inFlightBudgetBytes;
    const light = lightBytes(budget * ASSURED_SHARE, this.#use.all.size);
    // The memory of a client that was cut off stays in use until its stream has closed.
    let leavingBytes = 0;
    let largestBytes = 0;
    for (const [connection, account] of this.#accounts) {
      this.recount(connection);
      if (connection.isCutOff) leavingBytes += account.bytes;
      else largestBytes = Math.max(largestBytes, account.replyBytes);
    }
    const cutOff = (connection: Connection) => {
      this.#cutOff(connection);
      this.recount(connection);
      leavingBytes += this.#accounts.get(connection)?.bytes ?? 0;
    };
    for (const connection of this.#stalled(MIN_STALL_MS.pushes)) {
      if (this.#excessBytes <= leavingBytes || !this.#isCause(this.bytes - this.replyBytes)) break;
      if (connection.unreadPushBytes > light) cutOff(connection);
    }
    // A single reply may be larger than the budget.
    const mostBytes = budget * MAX_OVERDRAFT + largestBytes;
    for (const connection of this.#stalled(MIN_STALL_MS.replies)) {
      if (this.replyBytes - leavingBytes <= mostBytes) break;
      if (connection.heldReplyBytes > light) cutOff(connection);
    }
    this.#searchedBytes = this.bytes;
  }

  /** Returns the stalled clients that may be disconnected, with the longest stall first. */
  #stalled(minMs: number): Connection[] {
    const overdue = ({ stalledMs, longestPauseMs }: Account) =>
      stalledMs / Math.max(minMs, longestPauseMs * PAUSES);
    return [...this.#accounts]
      .filter(([one, account]) => overdue(account) >= 1 && !one.isCutOff && !one.session.noEvict)
      .sort(([, one], [, other]) => overdue(other) - overdue(one))
      .map(([connection]) => connection);
  }

  #cutOff(connection: Connection): void {
    connection.cutOff(
      `in-flight-budget of all clients: ${this.#limits.inFlightBudgetBytes}`,
      "budget",
    );
  }
}

function endPause(account: Account): void {
  account.longestPauseMs = Math.max(account.longestPauseMs, account.stalledMs);
  account.stalledMs = 0;
}
