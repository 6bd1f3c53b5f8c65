// Decides whether a key that differs between an original and its copy is damaged. Imports, copies
// between members, the cut-over and `ringlet compare` only collect the evidence, each in its own way.
// See src/digest/README.md.

/** The times at which a key changes without a write, in ms since the epoch, or 0 for never. */
export interface Lifetime {
  readonly expiry: number | bigint;
  /** The earliest expiry of a hash field. */
  readonly fieldExpiry?: number;
}

/** The times of both sides after the key was read, in ms since the epoch. */
export interface Clocks {
  readonly original: number;
  readonly copy: number;
}

/**
 * The evidence about writes to the key by clients.
 *
 * - none: no client has written it, or the copy is known to be the result of the move itself.
 * - possible: a client may have written it.
 * - newer: the copy has a newer write, or a newer flush.
 * - merged: the copy has everything that the original has, and other elements or a later expiry.
 */
export type Writes = "none" | "possible" | "newer" | "merged";

export interface KeyEvidence {
  /** Undefined if that side does not have the key. */
  readonly original: Lifetime | undefined;
  readonly copy: Lifetime | undefined;
  readonly clocks: Clocks;
  readonly writes: Writes;
  /** True if the copy's server has evicted keys, and this key may be among them. */
  readonly hasEvicted?: boolean;
  readonly isUnreadable?: boolean;
}

/** A ring keeps each member within a second of the median clock, so two members differ by this. */
export const CLOCK_SLACK_MS = 2000;
/** A clock that is further ahead of the other side's is not trusted to say what has expired. */
export const MAX_CLOCK_LEAD_MS = 10_000;
/** A smaller difference between two clocks is not reported. */
const REPORTED_LEAD_MS = 1000;

/** The first rule that applies gives the verdict. If none applies, the key is damaged. */
const RULES = [
  ["unreadable", ({ isUnreadable }) => isUnreadable === true],
  ["expired", (key) => hasKeyExpired(key, horizonOf(key.clocks))],
  ["clock", (key) => hasKeyExpired(key, latestOf(key.clocks))],
  ["superseded", ({ writes }) => writes === "newer"],
  ["merged", ({ writes }) => writes === "merged"],
  ["evicted", ({ copy, hasEvicted }) => copy === undefined && hasEvicted === true],
  ["partlyExpired", (key) => hasFieldExpired(key, horizonOf(key.clocks))],
  ["clock", (key) => hasFieldExpired(key, latestOf(key.clocks))],
  ["undecided", ({ writes }) => writes === "possible"],
] as const satisfies readonly (readonly [
  verdict: string,
  applies: (key: KeyEvidence) => boolean,
])[];

export type Verdict = (typeof RULES)[number][0] | "damaged";

export const judge = (key: KeyEvidence): Verdict =>
  RULES.find(([, applies]) => applies(key))?.[0] ?? "damaged";

/** Returns true for a failure. No other verdict is one, and none counts as verified. */
export const isDamage = (verdict: Verdict): verdict is "damaged" | "evicted" =>
  verdict === "damaged" || verdict === "evicted";

/** Returns the time up to which keys and fields count as expired on both sides. */
export function horizonOf({ original, copy }: Clocks): number {
  const isTrusted = Math.abs(original - copy) <= MAX_CLOCK_LEAD_MS;
  return (isTrusted ? Math.max(original, copy) : Math.min(original, copy)) + CLOCK_SLACK_MS;
}

/**
 * Describes the difference between two clocks, or returns undefined if they agree. `errorMs` is the
 * time that it took to read them.
 */
export function clockDifference(
  { original, copy }: Clocks,
  [originalName, copyName]: readonly [string, string],
  errorMs = 0,
): string | undefined {
  const lead = Math.abs(copy - original);
  if (lead <= REPORTED_LEAD_MS + errorMs) return undefined;
  const direction = copy > original ? "ahead of" : "behind";
  return `the clock of ${copyName} is ${Math.round(lead / 1000)} s ${direction} that of ${originalName}`;
}

const latestOf = ({ original, copy }: Clocks): number => Math.max(original, copy) + CLOCK_SLACK_MS;

const hasPassed = (time: number | bigint | undefined, now: number): boolean =>
  Boolean(time) && time! <= now;

/** The expiry on one side does not explain a key that lives on at the other side. */
const hasKeyExpired = ({ original, copy }: KeyEvidence, now: number): boolean =>
  [original, copy].every((side) => side === undefined || hasPassed(side.expiry, now));

const hasFieldExpired = ({ original, copy }: KeyEvidence, now: number): boolean =>
  hasPassed(original?.fieldExpiry, now) || hasPassed(copy?.fieldExpiry, now);
