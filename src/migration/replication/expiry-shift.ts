// Moves expiry times into the far future and back. deferred-expiry.ts gives the reason.

import { keyword } from "../../backup/aof/rewrite.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { NEAR_MS } from "../../store/far-expiry.ts";

/** About 279 years. */
export const SHIFT_MS = 2 ** 43;
/** From NEAR_MS on, the expiry of a key is stored in steps of this many ms (see far-expiry.ts). */
const FAR_STEP_MS = 16;

/** Pairs of a time and its shifted time. The shift is linear between them, and ends at the last. */
type Shift = readonly (readonly [time: number, shifted: number])[];

/**
 * Times that the shift moves beyond NEAR_MS get a step each, so that they stay exact. Between the
 * years 19,809 and 28,728, the shift falls to zero, so that no time overflows.
 */
const KEY_SHIFT: Shift = [
  [0, SHIFT_MS],
  [NEAR_MS - SHIFT_MS, NEAR_MS],
  [NEAR_MS, NEAR_MS + FAR_STEP_MS * SHIFT_MS],
  [2 ** 49, 2 ** 49 + FAR_STEP_MS * SHIFT_MS],
  [2 ** 49 + 2 * FAR_STEP_MS * SHIFT_MS, 2 ** 49 + 2 * FAR_STEP_MS * SHIFT_MS],
];
/** The times of fields are stored exactly. Their shift falls to zero between the years 6429 and 6987. */
const FIELD_SHIFT: Shift = [
  [0, SHIFT_MS],
  [2 ** 47, 2 ** 47 + SHIFT_MS],
  [2 ** 47 + 2 * SHIFT_MS, 2 ** 47 + 2 * SHIFT_MS],
];

/** Converts a time from one column of a shift to the other. Times outside the shift stay. */
function convert(shift: Shift, time: number, from: 0 | 1, to: 0 | 1): number {
  const next = shift.findIndex((pair) => time < pair[from]);
  if (next <= 0 || time === shift[0]![from]) return time;
  const [start, end] = [shift[next - 1]!, shift[next]!];
  const slope = (end[to] - start[to]) / (end[from] - start[from]);
  return start[to] + Math.floor((time - start[from]) * slope);
}

/** Returns the expiry that the target of a running migration stores for a key or hash field, in ms. */
export const shifted = (time: number, isOfField = false): number =>
  convert(isOfField ? FIELD_SHIFT : KEY_SHIFT, time, 0, 1);

/** Returns the real expiry of a key or hash field on the target of a running migration, in ms. */
export const unshifted = (time: number, isOfField = false): number =>
  convert(isOfField ? FIELD_SHIFT : KEY_SHIFT, time, 1, 0);

/** Returns the position of the time after the option PXAT, which comes before any FIELDS. */
function afterPxat(command: Command, from: number): number | undefined {
  for (let at = from; at < command.length && keyword(command, at) !== "fields"; at++) {
    if (keyword(command, at) === "pxat") return at + 1;
  }
  return undefined;
}

/**
 * Returns the position of a command's expiry time. Since Redis 7.0, the stream has only absolute
 * times in ms. MSETEX has already been rewritten to SET.
 */
export function positionOfTime(name: string, command: Command): number | undefined {
  switch (name) {
    case "set":
      return afterPxat(command, 3);
    case "hsetex":
    case "hgetex":
      return afterPxat(command, 2);
    case "pexpireat":
    case "hpexpireat":
    case "restore":
      return 2;
    default:
      return undefined;
  }
}
