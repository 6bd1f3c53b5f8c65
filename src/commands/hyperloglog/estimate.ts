// Estimates the cardinality of a HyperLogLog from its registers, following "New cardinality
// estimation algorithms for HyperLogLog sketches" (Otmar Ertl, arXiv:1702.01284).

import { REGISTERS } from "./format.ts";

/** The highest value that a register can reach. */
const HIGHEST = 51;
const ALPHA = 0.7213475204444817;

/** Estimates the cardinality. `counts` holds the number of registers with each value. */
export function estimate(counts: readonly number[]): number {
  let sum = REGISTERS * tau((REGISTERS - counts[HIGHEST]!) / REGISTERS);
  for (let value = HIGHEST - 1; value >= 1; value--) sum = (sum + counts[value]!) * 0.5;
  sum += REGISTERS * sigma(counts[0]! / REGISTERS);
  return Math.round((ALPHA * REGISTERS * REGISTERS) / sum);
}

function sigma(part: number): number {
  if (part === 1) return Number.POSITIVE_INFINITY;
  let [x, y, z] = [part, 1, part];
  for (let before = Number.NaN; before !== z;) {
    x *= x;
    before = z;
    z += x * y;
    y += y;
  }
  return z;
}

function tau(part: number): number {
  if (part === 0 || part === 1) return 0;
  let [x, y, z] = [part, 1, 1 - part];
  for (let before = Number.NaN; before !== z;) {
    x = Math.sqrt(x);
    before = z;
    y *= 0.5;
    z -= (1 - x) * (1 - x) * y;
  }
  return z / 3;
}
