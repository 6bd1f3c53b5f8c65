// Counts the outcomes of comparing keys with their digests, and words the summary and the error.

import { RingletError } from "../base/errors.ts";
import { shownKey } from "../base/shown-key.ts";
import { isDamage, type Verdict } from "./difference-rules.ts";

/** The reasons why a key is not verified, as they follow a count, and as the only reason. */
const REASONS = {
  expired: ["expired", "the keys have expired"],
  clock: [
    "expired only by a clock that is over 10 s ahead",
    "the keys have expired only by a clock that is over 10 s ahead",
  ],
  merged: ["merged with existing data", "the keys were merged with existing data"],
  superseded: ["superseded by other writes", "the keys were superseded by other writes"],
  backend: ["in a backend", "the keys are in a backend"],
  "no digest": ["without a digest", "the file has no digests"],
  unsupported: ["not readable with MDIGEST", "the target does not offer or permit MDIGEST"],
  unreadable: ["not readable at a quorum", "the target could not read the keys at a quorum"],
} as const;

export type Unverified = keyof typeof REASONS;
export type Difference = "missing" | "different" | "extra";

const AGAINST_FILE = [
  " against the file",
  "; the file has no digests, so this does not show that it equals its source",
] as const;

/** The maximum number of keys that a message names. */
const MAX_NAMES = 20;

const keysText = (count: number): string => `${count} ${count === 1 ? "key" : "keys"}`;

export class Verification {
  verified = 0;
  /** True if the digests were computed from the file, which has none of its source. */
  isAgainstFile = false;
  readonly #skipped = new Map<Unverified, number>();
  readonly #names: string[] = [];
  #differing = 0;

  /** Counts keys that are neither verified nor a failure. */
  skip(reason: Unverified, count = 1): void {
    if (count > 0) this.#skipped.set(reason, (this.#skipped.get(reason) ?? 0) + count);
  }

  /** Counts a key that does not match, by its verdict. */
  count(verdict: Verdict, database: number, key: Uint8Array, how: Difference): void {
    if (isDamage(verdict)) this.differs(database, key, how);
    else if (verdict === "partlyExpired") this.skip("expired");
    else this.skip(verdict === "undecided" ? "superseded" : verdict);
  }

  /** Records a failure. `key` is undefined if its name is not known. */
  differs(database: number, key: Uint8Array | undefined, how: Difference): void {
    if (this.#differing++ >= MAX_NAMES) return;
    const name = key === undefined ? "a key of unknown name" : shownKey(key);
    const where = database === 0 ? "" : ` in database ${database}`;
    this.#names.push(`${name}${where} (${how})`);
  }

  /** Notes a key without a digest that may be a missing key under a damaged name. It is no failure. */
  suspect(_database: number, _key: Uint8Array): void {}

  get hasFailed(): boolean {
    return this.#differing > 0;
  }

  /** The end of a summary line. */
  get note(): string {
    const skipped = [...this.#skipped];
    if (this.verified === 0 && skipped.length === 1) {
      return `; not verified: ${REASONS[skipped[0]![0]][1]}`;
    }
    const [against, limit] = this.isAgainstFile ? AGAINST_FILE : ["", ""];
    const note = `; verified ${keysText(this.verified)}${against}`;
    if (skipped.length === 0) return note + limit;
    const total = skipped.reduce((sum, [, count]) => sum + count, 0);
    const reasons = skipped.map(([reason, count]) => `${count} ${REASONS[reason][0]}`);
    return `${note}, ${total} not verified (${reasons.join(", ")})${limit}`;
  }

  /** The number of keys that differ, without their names, for a node's log. */
  get differenceCount(): string {
    return `${keysText(this.#differing)} ${this.#differing === 1 ? "differs" : "differ"}`;
  }

  /** The number of keys that differ, and the first names. */
  get differences(): string {
    const more = this.#differing - this.#names.length;
    return `${this.differenceCount}: ${this.#names.join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
  }

  /** `what` says which check has failed, and `advice` what became of the data and what to do. */
  error(what: string, advice: string): RingletError {
    return new RingletError("VERIFICATION_FAILED", `${what}: ${this.differences}. ${advice}`);
  }
}
