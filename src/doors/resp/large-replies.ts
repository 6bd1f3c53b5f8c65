// Decides when the next large reply may be produced. Apart from the budget, it keeps a burst of large
// replies from delaying small ones, both in the event loop and on the links between members.

import { inNextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";
import { ASSURED_SHARE, type BudgetLimits } from "../flight-budget.ts";

/** Copying this much delays the other clients by about 10 ms. */
const MAX_TURN_BYTES = 8 * 1024 * 1024;

export interface LargeRepliesParts {
  readonly runtime: Runtime;
  readonly limits: BudgetLimits;
  readonly output: { readonly delaysReplies: boolean };
  /** Resumes the suspended clients that no longer have to wait. */
  readonly resumeHeld: () => void;
}

export class LargeReplies {
  readonly #parts: LargeRepliesParts;
  /** The size of the replies that other servers are producing, or that wait to be encoded. */
  #expectedBytes = 0;
  /** The size of the replies since the event loop last served other clients. */
  #turnBytes = 0;
  #isResuming = false;

  constructor(parts: LargeRepliesParts) {
    this.#parts = parts;
  }

  get mustWait(): boolean {
    const { output, limits } = this.#parts;
    if (output.delaysReplies || this.#turnBytes > MAX_TURN_BYTES) return true;
    const mostBytes = Math.min(MAX_TURN_BYTES, limits.inFlightBudgetBytes * ASSURED_SHARE);
    return this.#expectedBytes > mostBytes;
  }

  /** Counts a reply that will arrive later. A negative size ends that. */
  expect(bytes: number): void {
    this.#expectedBytes += bytes;
    if (bytes < 0) this.resumeSoon();
  }

  produced(bytes: number): void {
    this.#turnBytes += bytes;
    this.resumeSoon();
  }

  /** Resumes the suspended clients in the next turn. */
  resumeSoon(): void {
    if (this.#isResuming) return;
    this.#isResuming = true;
    inNextTurn(this.#parts.runtime, () => {
      this.#isResuming = false;
      this.#turnBytes = 0;
      this.#parts.resumeHeld();
    });
  }
}
