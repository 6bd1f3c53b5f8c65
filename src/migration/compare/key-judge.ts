// Reads keys again that did not match. A write or an expiry can fall between the reads of the two
// sides, and a replica lags, so a key differs only if neither side has changed it since the last look.

import { performance, sleep } from "../../runtime/node/real-time.ts";
import type { Findings } from "./findings.ts";
import { CHANGING, isUnchanged, type KeyState, MISSING, mismatchOf } from "./key-state.ts";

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
export type ReadBoth = (
  keys: readonly Uint8Array[],
  isRepeated: boolean,
) => Promise<readonly [a: readonly KeyState[], b: readonly KeyState[]]>;

interface Suspect {
  readonly key: Uint8Array;
  readonly a: KeyState;
  readonly b: KeyState;
  readonly looks: number;
  /** True if the same side has lacked the key at every look. */
  readonly isLost: boolean;
  readonly dueAt: number;
}

/** Compares the keys of one database, and records the results. */
export class KeyJudge {
  readonly #database: number;
  readonly #read: ReadBoth;
  readonly #findings: Findings;
  readonly #toleranceMs: number;
  readonly #maxLooks: number;
  /** In the order in which they are due. */
  readonly #waiting: Suspect[] = [];
  #waitingBytes = 0;

  constructor(
    database: number,
    read: ReadBoth,
    findings: Findings,
    toleranceMs: number,
    maxLooks = MAX_LOOKS,
  ) {
    this.#database = database;
    this.#read = read;
    this.#findings = findings;
    this.#toleranceMs = toleranceMs;
    this.#maxLooks = maxLooks;
  }

  get waitingKeys(): number {
    return this.#waiting.length;
  }

  async firstLook(keys: readonly Uint8Array[]): Promise<void> {
    const [a, b] = await this.#read(keys, false);
    for (let at = 0; at < keys.length; at++) this.#judge(keys[at]!, a[at]!, b[at]!, undefined);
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
    const [a, b] = await this.#read(keys, true);
    for (const [at, suspect] of suspects.entries()) {
      this.#waitingBytes -= SUSPECT_BYTES + suspect.key.length;
      this.#judge(suspect.key, a[at]!, b[at]!, suspect);
    }
  }

  #countDue(): number {
    const now = performance.now();
    let count = 0;
    while (count < BATCH_KEYS && (this.#waiting[count]?.dueAt ?? Infinity) <= now) count++;
    return count;
  }

  #judge(key: Uint8Array, a: KeyState, b: KeyState, before: Suspect | undefined): void {
    const tolerance = this.#toleranceMs;
    const mismatch = mismatchOf(a, b, tolerance);
    if (mismatch === undefined) {
      if (a === MISSING) this.#findings.goneKeys++;
      else this.#findings.equalKeys++;
      return;
    }
    const looks = (before?.looks ?? 0) + 1;
    const isStable =
      before !== undefined &&
      isUnchanged(before.a, a, tolerance) &&
      isUnchanged(before.b, b, tolerance);
    // The writes to a lost key, such as a session whose expiry is renewed, must not hide the loss.
    const isLost =
      mismatch.kind.startsWith("missing") &&
      (before === undefined || (before.isLost && (before.a === MISSING) === (a === MISSING)));
    if (isStable || looks === this.#maxLooks) {
      this.#findings.add("key", this.#database, key, isStable || isLost ? mismatch : CHANGING);
      return;
    }
    // A key from a scan is a view that would keep the whole reply in memory.
    const own = before === undefined ? key.slice() : key;
    this.#waiting.push({ key: own, a, b, looks, isLost, dueAt: performance.now() + PAUSE_MS });
    this.#waitingBytes += SUSPECT_BYTES + key.length;
  }
}
