// Collects the results of a comparison. Everything is counted, but only the first findings are stored.

import { latin1 } from "../../base/latin1.ts";
import { type Bytes, firstBytes } from "../../client/text/bytes.ts";

export type SideName = "A" | "B";
export type Result = "equal" | "different" | "incomplete";

const DIFFERENCES = ["missingInA", "missingInB", "type", "value", "expiry"] as const;
const UNVERIFIED = ["changing", "unreadable", "clock"] as const;
export type DifferenceKind = (typeof DIFFERENCES)[number];
export type UnverifiedKind = (typeof UNVERIFIED)[number];

/** A finding stores at most this much of a name. */
export const MAX_NAME_BYTES = 1024;

/** Why a key or a definition does not count as equal. */
export interface Mismatch {
  readonly kind: DifferenceKind | UnverifiedKind;
  /** The type or the expiry time on each side. */
  readonly a?: string;
  readonly b?: string;
  /** Why a key was not verified. */
  readonly reason?: string;
}

export interface Finding extends Mismatch {
  readonly subject: "key" | "library" | "index" | "alias" | "synonyms" | "dictionary";
  /** Undefined for a function library. */
  readonly database: number | undefined;
  readonly name: Bytes;
  /** The length of the whole name. */
  readonly nameBytes: number;
  /** The difference between two values. */
  detail?: string | undefined;
}

class Tally<Kind extends string> {
  total = 0;
  readonly counts: Record<Kind, number>;
  readonly listed: Finding[] = [];

  constructor(kinds: readonly Kind[]) {
    this.counts = Object.fromEntries(kinds.map((kind) => [kind, 0])) as Record<Kind, number>;
  }
}

export class Findings {
  equalKeys = 0;
  /** The number of keys that were deleted or expired between the scan and their comparison. */
  goneKeys = 0;
  /** The databases in which a scan has listed a key. */
  readonly databases = new Set<number>();
  readonly differences = new Tally(DIFFERENCES);
  readonly unverified = new Tally(UNVERIFIED);
  /** The reasons why the comparison may have missed keys or definitions. */
  readonly problems = new Set<string>();
  /** Remarks that do not affect the result. */
  readonly notes = new Set<string>();
  readonly #maxListed: number;

  constructor(maxListed: number) {
    this.#maxListed = maxListed;
  }

  get isComplete(): boolean {
    return this.unverified.total === 0 && this.problems.size === 0;
  }

  get result(): Result {
    if (this.differences.total > 0) return "different";
    return this.isComplete ? "equal" : "incomplete";
  }

  /** Returns the finding if it is listed. */
  add(
    subject: Finding["subject"],
    database: number | undefined,
    name: Uint8Array,
    { kind, ...details }: Mismatch,
  ): Finding | undefined {
    const tally: Tally<string> =
      kind in this.unverified.counts ? this.unverified : this.differences;
    tally.total++;
    tally.counts[kind]!++;
    if (tally.listed.length >= this.#maxListed) return undefined;
    const start = firstBytes(latin1(name.subarray(0, MAX_NAME_BYTES + 1)), MAX_NAME_BYTES);
    tally.listed.push({ kind, subject, database, name: start, nameBytes: name.length, ...details });
    return tally.listed.at(-1);
  }

  addProblem(problem: string): void {
    this.problems.add(problem);
  }
}
