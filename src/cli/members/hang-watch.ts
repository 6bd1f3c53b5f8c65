// Detects a member process that hangs, and distinguishes it from a member that is busy.

import { LIFE_CHECK_MS } from "./calls.ts";

/** How long a member may neither respond nor use the processor, in ms. */
const STALLED_MS = 60_000;
/** How long a member may compute without responding, beyond the time for a script, in ms. */
const COMPUTING_MS = 600_000;

export interface HangWatchParts {
  ping(): Promise<unknown>;
  /** Returns false while the member loads its data or stops. */
  isWatched(): boolean;
  scriptMs(): number;
  hung(silentSeconds: number): void;
}

export class HangWatch {
  readonly #parts: HangWatchParts;
  readonly #timer = setInterval(() => this.#check(), LIFE_CHECK_MS);
  #isAsking = false;
  // These durations count checks, so the time for which the whole machine is suspended adds nothing.
  #silentMs = 0;
  #stalledMs = 0;

  constructor(parts: HangWatchParts) {
    this.#parts = parts;
  }

  /** Records that the member has used the processor. */
  computed(): void {
    this.#stalledMs = 0;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #check(): void {
    const { ping, isWatched, scriptMs, hung } = this.#parts;
    if (!isWatched()) return;
    if (!this.#isAsking) {
      this.#isAsking = true;
      this.#silentMs = 0;
      this.#stalledMs = 0;
      const answered = () => {
        this.#isAsking = false;
      };
      ping().then(answered, answered);
      return;
    }
    this.#silentMs += LIFE_CHECK_MS;
    this.#stalledMs += LIFE_CHECK_MS;
    if (this.#stalledMs < STALLED_MS && this.#silentMs < COMPUTING_MS + scriptMs()) return;
    this.stop();
    hung(this.#silentMs / 1000);
  }
}
