// Dynomite's timeout factor, which multiplies the time that commands may wait for other members.

import { SETTINGS } from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";

/** Largest factor, as in Dynomite. */
export const MAX_TIMEOUT_FACTOR = 10;

export class TimeoutFactor {
  readonly #settings: Settings;
  #factor = 1;
  /** The value of `requestTimeoutMs` before the factor is applied. */
  #configuredMs: number;
  #isOwnChange = false;

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#configuredMs = settings.get("requestTimeoutMs");
    settings.onChange("requestTimeoutMs", (timeoutMs) => {
      if (this.#isOwnChange) return;
      this.#configuredMs = timeoutMs;
      this.#factor = 1;
    });
  }

  get value(): number {
    return this.#factor;
  }

  /**
   * Sets `requestTimeoutMs` to its configured value times the factor, which is clamped between 1
   * and MAX_TIMEOUT_FACTOR.
   */
  set(factor: number): void {
    const within = Math.min(Math.max(1, factor), MAX_TIMEOUT_FACTOR);
    const timeoutMs = Math.min(this.#configuredMs * within, SETTINGS.requestTimeoutMs.max);
    this.#isOwnChange = true;
    try {
      this.#settings.set("requestTimeoutMs", timeoutMs);
    } finally {
      this.#isOwnChange = false;
    }
    this.#factor = within;
  }
}
