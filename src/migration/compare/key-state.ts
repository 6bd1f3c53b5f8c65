// Describes the state of a key on one side of a comparison, and finds how two states differ.

import { type Clocks, judge, type Verdict, type Writes } from "../../digest/difference-rules.ts";
import { NEAR_MS } from "../../store/far-expiry.ts";
import type { Mismatch } from "./findings.ts";

export interface KeyState {
  /** The reply of TYPE. The digest covers the type, so a first look does not ask for it. */
  readonly type?: string | undefined;
  /** The digest of the value. Undefined if the value could not be read. */
  readonly digest: bigint | undefined;
  /** In ms since the epoch, or 0 for no expiry. */
  readonly expiry: number;
  /** The earliest expiry of the hash fields that the digest covers. */
  readonly fieldExpiry?: number;
  /** The memcached flags. Undefined unless both sides can store them. */
  readonly flags?: number | undefined;
  /** Why there is no digest. */
  readonly reason?: string;
  /** True if the value changed while it was read in parts. */
  readonly isTorn?: boolean;
}

export const MISSING: KeyState = { type: "none", digest: 0n, expiry: 0 };
export const TORN: KeyState = { digest: undefined, expiry: 0, isTorn: true };

export function unreadable(reason: string, type?: string): KeyState {
  return { type, digest: undefined, expiry: 0, reason };
}

export const CHANGING: Mismatch = { kind: "changing" };

/** Returns undefined only if both states are known, and equal. */
export function mismatchOf(a: KeyState, b: KeyState, toleranceMs: number): Mismatch | undefined {
  if (a === MISSING && exists(b)) return { kind: "missingInA" };
  if (b === MISSING && exists(a)) return { kind: "missingInB" };
  if (a.type && b.type && a.type !== b.type) return { kind: "type", a: a.type, b: b.type };
  if (a.digest === undefined || b.digest === undefined) {
    const reason = a.reason ?? b.reason;
    return reason === undefined ? CHANGING : { kind: "unreadable", reason };
  }
  if (a.digest !== b.digest || (a.flags ?? 0) !== (b.flags ?? 0)) return { kind: "value" };
  if (isSameExpiry(a.expiry, b.expiry, toleranceMs)) return undefined;
  return { kind: "expiry", a: expiryText(a.expiry), b: expiryText(b.expiry) };
}

/** A key as it was read on both sides. */
export interface Reading {
  readonly key: Uint8Array;
  readonly a: KeyState;
  readonly b: KeyState;
  readonly clocks: Clocks;
}

/** Judges a mismatch. A is the original. */
export function verdictOf(
  { a, b, clocks }: Reading,
  { kind }: Mismatch,
  writes: Writes,
  hasEvicted = false,
): Verdict {
  // Both reads have left out the fields that were about to expire, so the others need no slack.
  const latest = Math.max(clocks.original, clocks.copy);
  const [original, copy] = [a, b].map((state) => {
    const { expiry, fieldExpiry = 0 } = state;
    return state === MISSING
      ? undefined
      : { expiry, fieldExpiry: fieldExpiry <= latest ? fieldExpiry : 0 };
  });
  const isUnreadable = kind === "unreadable";
  return judge({
    original,
    copy,
    clocks,
    isUnreadable,
    hasEvicted,
    writes: kind === "changing" ? "possible" : writes,
  });
}

/** Returns false also if it is unknown whether the key exists. */
export const exists = (state: KeyState): boolean =>
  state !== MISSING && (state.digest !== undefined || state.type !== undefined);

/** Returns true if two reads of one side have found the same. */
export function isUnchanged(before: KeyState, after: KeyState, toleranceMs: number): boolean {
  if (before.isTorn || after.isTorn || exists(before) !== exists(after)) return false;
  if (before.digest !== after.digest || before.flags !== after.flags) return false;
  return isSameExpiry(before.expiry, after.expiry, toleranceMs);
}

function isSameExpiry(one: number, other: number, toleranceMs: number): boolean {
  if (one === 0 || other === 0) return one === other;
  return Math.abs(one - other) <= Math.max(toleranceMs, resolutionOf(one));
}

/** Ringlet rounds expiry times after the year 3084 by less than this. See far-expiry.ts. */
function resolutionOf(time: number): number {
  if (time < NEAR_MS) return 0;
  return time < 2 ** 53 ? 2 ** 7 : 2 ** 18;
}

export function expiryText(time: number): string {
  if (time === 0) return "none";
  const date = new Date(time);
  return Number.isNaN(date.getTime()) ? `${time} ms` : date.toISOString();
}
