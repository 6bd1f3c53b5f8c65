/**
 * Preserves the order of one client's calls that take different routes. Consecutive calls on one
 * route are sent without waiting, because the route itself delivers them in order.
 */
export class CallOrder {
  /** The newest calls that share a route. Undefined if all calls have ended. */
  #last: Run | undefined;

  /** Calls `send` once the earlier calls on other routes have ended. */
  run<T>(route: unknown, send: () => Promise<T>): Promise<T> {
    if (this.#last === undefined || this.#last.route !== route) {
      const next: Run = { route, open: 0, queued: this.#last && [] };
      if (this.#last !== undefined) this.#last.next = next;
      this.#last = next;
    }
    const run = this.#last;
    run.open++;
    return new Promise<T>((resolve) => {
      if (run.queued === undefined) resolve(send());
      else run.queued.push(() => resolve(send()));
    }).finally(() => this.#ended(run));
  }

  /** Like run(), but later calls do not wait for the reply, which may depend on them. */
  async runBlocking<T>(route: unknown, send: () => Promise<T>): Promise<T> {
    const { reply } = await this.run(route, async () => ({ reply: send() }));
    return reply;
  }

  #ended(run: Run): void {
    if (--run.open > 0) return;
    if (run.next === undefined) {
      this.#last = undefined;
      return;
    }
    const queued = run.next.queued!;
    run.next.queued = undefined;
    for (const send of queued) send();
  }
}

interface Run {
  readonly route: unknown;
  /** The number of calls that have not ended. */
  open: number;
  /** The calls that wait for the previous run. Undefined once that run has ended. */
  queued: (() => void)[] | undefined;
  next?: Run;
}
