// Compares JSON values by their meaning: 1 equals 1.0, and the order of members does not matter.

import { compareBytes } from "../../base/compare-bytes.ts";
import type { WorkBudget } from "./limits.ts";
import { membersOf, nameAt } from "./members.ts";
import {
  Children,
  countChildren,
  integerOf,
  isNumberAt,
  numberOf,
  OPEN_ARRAY,
  OPEN_OBJECT,
  QUOTE,
  type Span,
  stringBytes,
} from "./text.ts";

/** A value together with the compact text that contains it. */
export interface JsonValue extends Span {
  readonly text: Uint8Array;
}

/** Decoding two values costs about as much as this many steps of a scan. */
const STEPS_PER_COMPARISON = 8;

export const valueAt = (text: Uint8Array, { start, end }: Span): JsonValue => ({
  text,
  start,
  end,
});

export const wholeValue = (text: Uint8Array): JsonValue => ({ text, start: 0, end: text.length });

/**
 * Returns 0 if two values are equal, a negative number if `a` is less, and a positive number if `a`
 * is greater. Only numbers and strings have an order: for other unequal values, the result is NaN.
 */
export function compareValues(a: JsonValue, b: JsonValue, budget: WorkBudget): number {
  budget.spend(STEPS_PER_COMPARISON, a.end - a.start + (b.end - b.start));
  if (isNumberAt(a.text, a.start) && isNumberAt(b.text, b.start)) return compareNumbers(a, b);
  const first = a.text[a.start];
  if (first !== b.text[b.start]) return Number.NaN;
  if (first === QUOTE) return compareBytes(stringBytes(a.text, a), stringBytes(b.text, b));
  // The first letter identifies true, false and null.
  if (first !== OPEN_ARRAY && first !== OPEN_OBJECT) return 0;
  return haveEqualChildren(a, b, budget) ? 0 : Number.NaN;
}

function compareNumbers(a: JsonValue, b: JsonValue): number {
  const rounded = numberOf(a.text, a);
  const difference = rounded - numberOf(b.text, b);
  if (difference !== 0 || Math.abs(rounded) <= Number.MAX_SAFE_INTEGER) return difference;
  const exactA = integerOf(a.text, a);
  const exactB = integerOf(b.text, b);
  return exactA === undefined || exactB === undefined ? 0 : Number(exactA - exactB);
}

function haveEqualChildren(a: JsonValue, b: JsonValue, budget: WorkBudget): boolean {
  const count = countChildren(a.text, a.start);
  budget.spend(count * STEPS_PER_COMPARISON);
  if (count !== countChildren(b.text, b.start)) return false;
  const members = b.text[b.start] === OPEN_OBJECT ? membersOf(b.text, b.start) : undefined;
  const element = new Children(b.text, b.start);
  for (const child = new Children(a.text, a.start); child.next() && element.next();) {
    const other = members ? members.get(nameAt(a.text, child.nameStart)) : element;
    if (other === undefined) return false;
    if (compareValues(valueAt(a.text, child), valueAt(b.text, other), budget) !== 0) return false;
  }
  return true;
}
