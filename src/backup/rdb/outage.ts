// Waits while a cluster is briefly unavailable, as it is during a leader election.

import { performance } from "../../runtime/web/real-time.ts";
import { sleep } from "../../runtime/web/turns.ts";
import type { Progress } from "../progress.ts";

/**
 * Matches the errors of strict databases that have no leader or have just changed it. The errors of
 * a ring are left out: a slow executor could still apply a write after its repetition.
 */
export const UNAVAILABLE = /^(CLUSTERDOWN|UNKNOWN CLUSTERDOWN|DONE) /;

/** The pause between attempts, in ms. */
const PAUSE_MS = 250;

/** Tracks the outages of one connection. Pipelined commands share an outage. */
export class Outages {
  /** How long one outage may last, in ms. */
  maxMs = 60_000;
  readonly #progress: Progress;
  readonly #subject: string;
  #since: number | undefined;

  /** `subject` names what is unavailable, for messages. */
  constructor(progress: Progress, subject = "the cluster") {
    this.#progress = progress;
    this.#subject = subject;
  }

  /** Pauses before the next attempt. Resolves to false if the outage has lasted too long. */
  async pause(reason: string): Promise<boolean> {
    if (this.maxMs === 0) return false;
    if (this.#since === undefined) {
      this.#since = performance.now();
      this.#progress.note(
        `waiting up to ${this.maxMs / 1000} seconds for ${this.#subject} to become available: ${reason}`,
      );
    }
    if (performance.now() - this.#since > this.maxMs) return false;
    await sleep(PAUSE_MS);
    return true;
  }

  /** Records that a repeated attempt has succeeded. */
  end(): void {
    if (this.#since !== undefined) this.#progress.note(`${this.#subject} is available again`);
    this.#since = undefined;
  }
}
