/**
 * Accounts for the time in which a node waits for the close of a connection after it was isolated.
 * Only a connection that was quiet at that time may wait, and only once for each isolation.
 */
import type { Operation } from "../history.ts";

/** A connection is quiet if it has sent nothing for this many ms. */
const QUIET_MS = 1000;
/** The waits that the manual states, in ms: for new input, and for a queued command. */
const INPUT_WAIT_MS = 700;
const QUEUED_WAIT_MS = 1700;

/** A node noticed that it heard no other member, in ms of simulated time. */
export interface Isolation {
  readonly node: string;
  readonly atMs: number;
}

/** The waiting time that is left for the requests that were sent up to a given time. */
interface Allowance {
  readonly sentByMs: number;
  leftMs: number;
}

/** The waits that one connection is allowed. */
export class CloseWaits {
  readonly #isolations: readonly Isolation[];
  readonly #slackMs: number;
  #allowance: Allowance = { sentByMs: Number.NEGATIVE_INFINITY, leftMs: 0 };
  #previous = { invokedMs: Number.NEGATIVE_INFINITY, startMs: Number.NEGATIVE_INFINITY };

  constructor(isolations: readonly Isolation[], slackMs: number) {
    this.#isolations = isolations;
    this.#slackMs = slackMs;
  }

  /**
   * Returns how long a request may have waited, and deducts `excessMs` from the allowance. Must be
   * called for each request of the connection, in order.
   */
  take(operation: Operation, startMs: number, endMs: number, excessMs: number): number {
    this.#allowance = this.#grant(operation, startMs, endMs) ?? this.#allowance;
    this.#previous = { invokedMs: operation.invokedMs, startMs };
    const { sentByMs, leftMs } = this.#allowance;
    if (operation.invokedMs > sentByMs) return 0;
    this.#allowance.leftMs = Math.max(0, leftMs - Math.max(0, excessMs));
    return leftMs;
  }

  #grant({ node, invokedMs }: Operation, startMs: number, endMs: number): Allowance | undefined {
    const previous = this.#previous;
    const wasIsolated = (fromMs: number, toMs: number) =>
      this.#isolations.some((one) => one.node === node && fromMs < one.atMs && one.atMs <= toMs);
    // The request was queued behind another request when the node noticed its isolation.
    if (wasIsolated(Math.max(invokedMs, previous.startMs), startMs))
      return { sentByMs: startMs, leftMs: QUEUED_WAIT_MS };
    const wasQuiet = invokedMs - previous.invokedMs >= QUIET_MS - this.#slackMs;
    if (!wasQuiet || !wasIsolated(previous.invokedMs, endMs)) return undefined;
    // Reads pass at once, and leave the rest of the wait to a write that follows them.
    return { sentByMs: invokedMs + INPUT_WAIT_MS, leftMs: INPUT_WAIT_MS };
  }
}
