/**
 * Checks the local reads of replicas. Every write raises several counters by one in a transaction, so
 * the value of a counter identifies a state of the database.
 */
import type { Problem } from "../../../src/sim/checkers/problem.ts";

/** How a client has learned that the counters have reached a value. It is the checker's name. */
export type Source = "own" | "past" | "token" | "message";

export class ReplicaChecker {
  readonly problems: Problem[] = [];
  readonly #now: () => number;
  readonly #maxStaleMs: number;
  /** The acknowledged values, with rising times and values. */
  #acknowledged: { readonly atMs: number; readonly value: number }[] = [];
  /** The highest value that each client has seen from each source. */
  readonly #seen = new Map<string, Map<Source, number>>();
  /** Calls from before this time may have seen data that a restore has removed. */
  #validFromMs = 0;

  constructor(now: () => number, maxStaleMs: number) {
    this.#now = now;
    this.#maxStaleMs = maxStaleMs;
  }

  /** Reports that the servers have stopped, and will start with older data. */
  restored(): void {
    this.#acknowledged = [];
    this.#seen.clear();
    this.#validFromMs = this.#now() + this.#maxStaleMs;
  }

  /** Records the reply to a write. */
  acknowledged(value: number, calledMs: number): void {
    if (calledMs < this.#validFromMs || value <= (this.#acknowledged.at(-1)?.value ?? 0)) return;
    this.#acknowledged.push({ atMs: this.#now(), value });
  }

  /** Records a value that a client has received. `calledMs` precedes the state with that value. */
  saw(client: string, source: Source, value: number, calledMs: number): void {
    if (calledMs < this.#validFromMs) return;
    const seen = this.#seen.get(client) ?? new Map<Source, number>();
    this.#seen.set(client, seen.set(source, Math.max(value, seen.get(source) ?? 0)));
  }

  /** Returns the highest value that a client has received. */
  highest(client: string): number {
    return Math.max(0, ...(this.#seen.get(client)?.values() ?? []));
  }

  /** Call it at the moment of local reads. Pass their values to the result. */
  localReads(client: string): (values: readonly number[]) => void {
    const atMs = this.#now();
    const seen = [...(this.#seen.get(client) ?? [])];
    const due = this.#acknowledged.findLast((one) => one.atMs <= atMs - this.#maxStaleMs);
    return (values) => {
      const read = `${client} read ${values.join(", ")} locally at ${atMs.toFixed(1)} ms`;
      const lowest = Math.min(...values);
      if (new Set(values).size > 1) this.report("atomic", read);
      if (due !== undefined && lowest < due.value) {
        this.report("stale", `${read}, but ${due.value} was acknowledged at ${due.atMs} ms`);
      }
      for (const [source, value] of seen) {
        if (lowest < value) this.report(source, `${read}, after it had seen ${value}`);
      }
    };
  }

  /** Records the first problem of each checker. */
  report(checker: string, text: string): void {
    if (this.problems.some((problem) => problem.checker === checker)) return;
    this.problems.push({ checker, text, operations: [] });
  }
}
