// Answers the readiness probes of a member process while it runs a long command. It applies the
// rules of ../probes/busy.ts in the supervisor, which is not blocked by commands.

import { BLOCKED_MS, BUSY_REASON, MAX_BUSY_MS } from "../probes/busy.ts";
import { COMPUTING_CHECK_MS } from "./calls.ts";
import { within } from "./channel.ts";

export interface Readiness {
  readonly isReady: boolean;
  readonly reason: string;
}

export class MemberProbes {
  readonly #measure: () => void;
  /** The paths whose last probe has passed. */
  readonly #passed = new Set<string>();
  /** For each probe that waits for the member, a function that answers it instead. */
  readonly #waiting = new Set<() => void>();
  /** When the oldest unanswered probe was sent, in ms of performance.now(). */
  #silentSince: number | undefined;
  #isMeasuring = false;

  /** `measure` asks the member whether it uses the processor. The reply goes to measured(). */
  constructor(measure: () => void) {
    this.#measure = measure;
  }

  /**
   * Resolves to what the member has `reported`, or to its previous readiness if it is busy. Resolves
   * to undefined if neither is known within `timeoutMs`.
   */
  async answer(
    path: string,
    reported: Promise<Readiness>,
    timeoutMs: number,
  ): Promise<Readiness | undefined> {
    this.#silentSince ??= performance.now();
    const silentMs = performance.now() - this.#silentSince;
    const timer = setTimeout(
      () => this.#startMeasuring(),
      Math.max(0, BLOCKED_MS - COMPUTING_CHECK_MS - silentMs),
    );
    let answerInstead!: () => void;
    const answered = new Promise<Readiness>((resolve, reject) => {
      answerInstead = () => resolve({ isReady: this.#passed.has(path), reason: BUSY_REASON });
      reported.then((readiness) => {
        this.#silentSince = undefined;
        if (readiness.isReady) this.#passed.add(path);
        else this.#passed.delete(path);
        resolve(readiness);
      }, reject);
    });
    this.#waiting.add(answerInstead);
    const readiness = await within(timeoutMs, answered);
    this.#waiting.delete(answerInstead);
    clearTimeout(timer);
    return readiness;
  }

  measured(computes: boolean): void {
    this.#isMeasuring = false;
    if (this.#silentSince === undefined || this.#waiting.size === 0) return;
    if (performance.now() - this.#silentSince > MAX_BUSY_MS) return;
    if (computes) for (const answerInstead of this.#waiting) answerInstead();
    else this.#startMeasuring();
  }

  #startMeasuring(): void {
    if (!this.#isMeasuring) this.#measure();
    this.#isMeasuring = true;
  }
}
