/**
 * Limits how many attempts of blocking commands this member has in the Raft log at once. The others
 * wait here, where no request timeout runs and where they delay no other command.
 */

/** Large enough for one round trip between members to serve many workers. */
export const MAX_ATTEMPTS = 512;

interface Queued {
  readonly waiter: number;
  readonly start: () => void;
}

export class AttemptWindow {
  /** The waiters that have an attempt in the log. A waiter has one attempt at a time. */
  readonly #running = new Set<number>();
  readonly #urgent: Queued[] = [];
  readonly #others: Queued[] = [];

  /**
   * Takes a place for an attempt. Returns undefined if a place is free, and otherwise a promise that
   * resolves when the waiter has one. Urgent attempts get places first.
   */
  take(waiter: number, isUrgent: boolean): Promise<void> | undefined {
    if (this.#running.size < MAX_ATTEMPTS) {
      this.#running.add(waiter);
      return undefined;
    }
    return new Promise((start) => (isUrgent ? this.#urgent : this.#others).push({ waiter, start }));
  }

  /** Passes the place of a waiter on to the next attempt. Does nothing if the waiter has no place. */
  release(waiter: number): void {
    if (!this.#running.delete(waiter)) return;
    const next = this.#urgent.shift() ?? this.#others.shift();
    if (next === undefined) return;
    this.#running.add(next.waiter);
    next.start();
  }
}
