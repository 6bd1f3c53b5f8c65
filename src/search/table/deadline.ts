// The time limit of a query.

import type { Runtime } from "../../base/runtime.ts";
import { SEARCH_SETTINGS } from "../../base/settings/search-settings.ts";
import { CommandError } from "../../store/commands/command.ts";
import type { Work } from "../source.ts";

const DEFAULT_TIMEOUT_MS: number = SEARCH_SETTINGS.searchTimeoutMs.default;
export const MAX_TIMEOUT_MS = 60_000;

export class Deadline {
  readonly #clock: Pick<Runtime, "monotonic">;
  readonly #timeoutMs: number;
  #at: number;

  /** A timeout of 0 selects the maximum. */
  constructor(clock: Pick<Runtime, "monotonic">, timeoutMs = DEFAULT_TIMEOUT_MS) {
    this.#clock = clock;
    this.#timeoutMs = Math.min(timeoutMs || MAX_TIMEOUT_MS, MAX_TIMEOUT_MS);
    this.#at = clock.monotonic() + this.#timeoutMs;
  }

  /** Runs work, and aborts it with a CommandError at the first step after the deadline. */
  *limit<Result>(work: Work<Result>): Work<Result> {
    try {
      for (;;) {
        const step = work.next();
        if (step.done) return step.value;
        if (this.#clock.monotonic() > this.#at) throw this.#error();
        yield step.value;
      }
    } finally {
      work.return(undefined as Result);
    }
  }

  /** Runs work whose duration does not count. */
  *exempt<Result>(work: Work<Result>): Work<Result> {
    const leftMs = this.#at - this.#clock.monotonic();
    this.#at = Number.POSITIVE_INFINITY;
    try {
      return yield* work;
    } finally {
      this.#at = this.#clock.monotonic() + leftMs;
    }
  }

  #error(): CommandError {
    return new CommandError(
      `Timeout limit was reached: the query was aborted after ${this.#timeoutMs} ms. Narrow the query, or raise its TIMEOUT (at most ${MAX_TIMEOUT_MS})`,
    );
  }
}
