// Reads keys again that did not match. A write or an expiry can fall between the reads of the two
// sides, and a replica lags, so a key differs only if neither side has changed it since the last look.

import { isDamage } from "../../digest/difference-rules.ts";
import { performance, sleep } from "../../runtime/node/real-time.ts";
import type { Finding, Findings, Mismatch } from "./findings.ts";
import {
  CHANGING,
  isUnchanged,
  MISSING,
  mismatchOf,
  type Reading,
  verdictOf,
} from "./key-state.ts";

/** The least time between two looks at a key, in ms. */
const PAUSE_MS = 1000;
/** A key that has changed at each of this many looks is not verified. */
const MAX_LOOKS = 5;
/** The scan waits while the waiting keys take more memory than this. */
const MAX_WAITING_BYTES = 32 * 1024 * 1024;
/** The approximate memory of a waiting key, without its name. */
const SUSPECT_BYTES = 400;
const BATCH_KEYS = 1000;

/** Reads keys on both sides. */
export type ReadBoth = (keys: readonly Uint8Array[], isRepeated: boolean) => Promise<Reading[]>;

export interface JudgeOptions {
  readonly toleranceMs: number;
  /** Ignores the keys that only B has. */
  readonly isOneWay?: boolean;
  /** True if the caller learns of all writes, and reads their keys again. Each key is read once then. */
  readonly isWatched?: boolean;
}

interface Suspect extends Reading {
  readonly looks: number;
  /** True if the same side has lacked the key at every look. */
  readonly isLost: boolean;
  readonly dueAt: number;
}

/** Compares the keys of one database, and records the results. */
export class KeyJudge {
  /** The listed findings about different values, with their whole keys. */
  readonly differentValues = new Map<Finding, Uint8Array>();
  readonly #database: number;
  readonly #read: ReadBoth;
  readonly #findings: Findings;
  readonly #options: JudgeOptions;
  /** In the order in which they are due. */
  readonly #waiting: Suspect[] = [];
  #waitingBytes = 0;

  constructor(database: number, read: ReadBoth, findings: Findings, options: JudgeOptions) {
    this.#database = database;
    this.#read = read;
    this.#findings = findings;
    this.#options = options;
  }

  get waitingKeys(): number {
    return this.#waiting.length;
  }

  async firstLook(keys: readonly Uint8Array[]): Promise<void> {
    for (const reading of await this.#read(keys, false)) this.#judge(reading, undefined);
  }

  /** Looks at the keys that are due, and waits for more of them if too many are left. */
  async catchUp(): Promise<void> {
    while (this.#waitingBytes > MAX_WAITING_BYTES || this.#countDue() > 0) await this.lookAgain();
  }

  /** Waits for the next keys that are due, and looks at them. Some key must be waiting. */
  async lookAgain(): Promise<void> {
    const last = this.#waiting[Math.min(BATCH_KEYS, this.#waiting.length) - 1]!;
    while (this.#countDue() === 0) await sleep(Math.ceil(last.dueAt - performance.now()));
    const suspects = this.#waiting.splice(0, this.#countDue());
    const keys = suspects.map(({ key }) => key);
    const readings = await this.#read(keys, true);
    for (const [at, suspect] of suspects.entries()) {
      this.#waitingBytes -= SUSPECT_BYTES + suspect.key.length;
      this.#judge(readings[at]!, suspect);
    }
  }

  #countDue(): number {
    const now = performance.now();
    let count = 0;
    while (count < BATCH_KEYS && (this.#waiting[count]?.dueAt ?? Infinity) <= now) count++;
    return count;
  }

  #judge(reading: Reading, before: Suspect | undefined): void {
    const { toleranceMs, isOneWay, isWatched } = this.#options;
    const { key, a, b, clocks } = reading;
    const mismatch = isOneWay && a === MISSING ? undefined : mismatchOf(a, b, toleranceMs);
    if (mismatch === undefined) {
      if (a === MISSING) this.#findings.goneKeys++;
      else this.#findings.equalKeys++;
      return;
    }
    const looks = (before?.looks ?? 0) + 1;
    const isLast = looks === MAX_LOOKS || isWatched;
    const isStable =
      before !== undefined &&
      isUnchanged(before.a, a, toleranceMs) &&
      isUnchanged(before.b, b, toleranceMs);
    // The writes to a lost key, such as a session whose expiry is renewed, must not hide the loss.
    const isLost =
      mismatch.kind.startsWith("missing") &&
      (before === undefined || (before.isLost && (before.a === MISSING) === (a === MISSING)));
    const isSettled = isStable || isWatched || (isLost && isLast);
    const verdict = verdictOf(reading, mismatch, isSettled ? "none" : "possible");
    if (verdict === "expired") this.#findings.goneKeys++;
    else if (verdict === "clock") this.#report(key, expiredEarly(clocks));
    else if (isDamage(verdict) || (verdict === "unreadable" && isSettled))
      this.#report(key, mismatch);
    else if (isLast) this.#report(key, CHANGING);
    else {
      // A key from a scan is a view that would keep the whole reply in memory.
      const own = before === undefined ? key.slice() : key;
      this.#waiting.push({
        ...reading,
        key: own,
        looks,
        isLost,
        dueAt: performance.now() + PAUSE_MS,
      });
      this.#waitingBytes += SUSPECT_BYTES + key.length;
    }
  }

  #report(key: Uint8Array, mismatch: Mismatch): void {
    const finding = this.#findings.add("key", this.#database, key, mismatch);
    if (finding?.kind === "value") this.differentValues.set(finding, key);
  }
}

const expiredEarly = ({ original, copy }: Reading["clocks"]): Mismatch => ({
  kind: "clock",
  reason: `only by the clock of ${original > copy ? "A" : "B"}`,
});
