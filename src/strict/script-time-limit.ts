/**
 * Bounds the scripts that cannot be suspended: read-only scripts that this member runs by itself,
 * and scripts in entries of log version 1.
 */
import { RingletError } from "../base/errors.ts";
import type { ScriptControl, Verdict } from "./scripts.ts";

/** How long a read-only script may block this member before it is sent through the log, in ms. */
const LOCAL_MS = 50;
/** The least time that a script gets where it cannot be suspended, in ms. */
const MIN_BLOCKING_MS = 2000;
/** The same in an entry of log version 1, and how many times busy-reply-threshold it gets there. */
const MIN_ENTRY_MS = 30_000;
const ENTRY_THRESHOLDS = 6;
/** Lua checks at most once per ms. Counting the checks bounds a script where the clock stands still. */
export const MS_PER_CHECK = 1;

/** How long a script may run without being suspended, in ms. */
export const maxBlockingMs = (thresholdMs: number): number =>
  Math.max(MIN_BLOCKING_MS, thresholdMs);

export const blockedTooLong = (ms: number, where: string): string =>
  `ERR the script was aborted after ${ms} ms ${where}, where it cannot be suspended; what it had written stays`;

/** A read-only script takes too long to run outside the log. Nothing was changed. */
export class NeedsLog extends Error {}

export class ScriptTimeLimit implements ScriptControl {
  /** Both are replaced by the member. */
  now = (): number => 0;
  thresholdMs = (): number => 0;
  /** Whether a script has been aborted since begin(). */
  isExceeded = false;
  #kind: "local" | "read" | "entry" = "entry";
  #checks = 0;
  #startedAt = 0;

  /** "local": a read that can be sent through the log instead. "read": one that cannot. */
  begin(kind: "local" | "read" | "entry"): void {
    this.#kind = kind;
    this.#checks = 0;
    this.isExceeded = false;
  }

  check(): Verdict {
    const now = this.now();
    if (this.#checks++ === 0) this.#startedAt = now;
    const limitMs = this.#limitMs;
    if (Math.max(now - this.#startedAt, this.#checks * MS_PER_CHECK) < limitMs) return "goOn";
    this.isExceeded = true;
    return { end: blockedTooLong(limitMs, "in a strict database with log version 1") };
  }

  /** The error for an entry whose script has exceeded the limit. */
  get error(): RingletError {
    return new RingletError(
      "STRICT_ENDLESS_SCRIPT",
      `a script of log version 1 did not finish within ${this.#limitMs} ms; a higher --busy-reply-threshold gives it more time`,
    );
  }

  get #limitMs(): number {
    if (this.#kind === "local") return LOCAL_MS;
    if (this.#kind === "read") return maxBlockingMs(this.thresholdMs());
    return Math.max(MIN_ENTRY_MS, ENTRY_THRESHOLDS * this.thresholdMs());
  }
}
