// Limits the total memory of the input and output of all clients, by pausing reads. The pushes are
// limited in unread-output.ts.

import type { Logger } from "../base/logger.ts";
import type { ClosingReason } from "../transport/closing.ts";

/** The parts of a connection that the budget uses. */
export interface InFlight {
  readonly pendingInputBytes: number;
  readonly heldReplyBytes: number;
  readonly lastInputAt: number;
  /** When the client last read some of its pending output. */
  readonly takenAt: number;
  readonly session: {
    readonly facts: { readonly id: number; readonly remoteAddress: string };
    /** Set by CLIENT NO-EVICT. The client may be paused, but is not disconnected. */
    readonly noEvict: boolean;
  };
  setPaused(paused: boolean): void;
  kill(afterReplies: boolean): void;
  /** Records why the connection is about to be closed. */
  explain(why: ClosingReason): void;
}

export interface BudgetLimits {
  /** Maximum total bytes of incomplete commands and unread output. */
  readonly inFlightBudgetBytes: number;
  /** How long a client may make no progress while a limit is exceeded, in ms. */
  readonly stalledRequestMs: number;
}

/**
 * Input, replies and pushes can each use this share of the budget, whatever the other two use. So
 * unread messages delay no publisher and no reply, and unread replies disconnect no subscriber.
 */
export const ASSURED_SHARE = 1 / 16;
/** A shorter reply never waits for the budget. The kernel hands longer values to the host. */
export const LARGE_REPLY_BYTES = 256 * 1024;

/** Returns the size up to which one of `count` connections is not a cause of an exceeded budget. */
export const lightBytes = (budget: number, count: number): number =>
  Math.min(1024 * 1024, budget / count);

/**
 * Keeps the total of incomplete commands and unread replies near a budget. Above the budget, the
 * node stops reading from every connection with large buffers, except the one with the longest
 * command. That command can finish, so there is always progress. A connection that makes no
 * progress is disconnected.
 */
export class FlightBudget {
  readonly #connections: Iterable<InFlight>;
  readonly #limits: BudgetLimits;
  readonly #log: Logger;
  #overSince = 0;
  #paused = false;

  constructor(connections: Iterable<InFlight>, limits: BudgetLimits, log: Logger) {
    this.#connections = connections;
    this.#limits = limits;
    this.#log = log;
  }

  /** True if the last enforce() found the budget exceeded. */
  get isExceeded(): boolean {
    return this.#paused;
  }

  /** Checks all connections against the budget. `now` is in ms since the epoch. */
  enforce(now: number, output: { readonly bytes: number; readonly replyBytes: number }): void {
    const budget = this.#limits.inFlightBudgetBytes;
    let input = 0;
    let count = 0;
    let longest: InFlight | undefined;
    for (const connection of this.#connections) {
      input += connection.pendingInputBytes;
      count++;
      if (connection.pendingInputBytes > (longest?.pendingInputBytes ?? 0)) longest = connection;
    }
    const isCause = (bytes: number) =>
      input + output.bytes > budget && bytes > budget * ASSURED_SHARE;
    const [limitsInput, limitsReplies] = [isCause(input), isCause(output.replyBytes)];
    if (!limitsInput && !limitsReplies) {
      this.#overSince = 0;
      if (this.#paused) for (const connection of this.#connections) connection.setPaused(false);
      this.#paused = false;
      return;
    }
    if (this.#overSince === 0) this.#overSince = now;
    this.#paused = true;
    const light = lightBytes(budget, count);
    const heldBy = ({ pendingInputBytes, heldReplyBytes }: InFlight) =>
      (limitsInput ? pendingInputBytes : 0) + (limitsReplies ? heldReplyBytes : 0);
    for (const connection of this.#connections) {
      connection.setPaused(connection !== longest && heldBy(connection) > light);
    }
    const stalled = this.#limits.stalledRequestMs;
    if (!limitsInput) this.#overSince = now;
    if (now - this.#overSince < stalled) return;
    this.#overSince = now;
    const victim = this.#heaviest(heldBy, (connection) => {
      if (connection.session.noEvict || heldBy(connection) <= light) return false;
      const progressAt = connection === longest ? connection.lastInputAt : connection.takenAt;
      return now - progressAt >= stalled;
    });
    if (victim === undefined) return;
    const { id, remoteAddress } = victim.session.facts;
    this.#log.warn(
      `client ${id} at ${remoteAddress} was disconnected: it held ${heldBy(victim)} bytes while all clients held more than ${budget} (in-flight-budget)`,
    );
    victim.explain("stalled");
    victim.kill(false);
  }

  #heaviest(
    heldBy: (connection: InFlight) => number,
    mayBe: (connection: InFlight) => boolean,
  ): InFlight | undefined {
    let heaviest: InFlight | undefined;
    for (const connection of this.#connections) {
      if (heaviest !== undefined && heldBy(connection) <= heldBy(heaviest)) continue;
      if (mayBe(connection)) heaviest = connection;
    }
    return heaviest;
  }
}
