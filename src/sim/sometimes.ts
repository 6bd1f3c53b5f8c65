// Coverage counters for the simulator.

/**
 * Counts situations that runs should sometimes reach, such as a connection cut with a request in
 * flight. A situation that never occurs for any seed has not been tested, whatever the checkers
 * report.
 */
export class Sometimes {
  readonly #counts = new Map<string, number>();

  hit(situation: string, times = 1): void {
    if (times === 0) return;
    this.#counts.set(situation, this.of(situation) + times);
  }

  of(situation: string): number {
    return this.#counts.get(situation) ?? 0;
  }

  /** Adds the counts of another run. */
  add(other: Sometimes): void {
    for (const [situation, times] of other.#counts) this.hit(situation, times);
  }

  /** Returns all counts, sorted by name. */
  entries(): [situation: string, times: number][] {
    return [...this.#counts].sort(([one], [other]) => (one < other ? -1 : 1));
  }
}
