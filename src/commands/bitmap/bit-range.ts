// The range arguments of BITCOUNT and BITPOS.

import type { Arguments } from "../../store/arguments.ts";
import { syntaxError } from "../../store/command.ts";
import { type Range, resolveRange } from "../parse.ts";

/** The unit of a range's start and end. */
export type Unit = "byte" | "bit";

/** Parses a BYTE or BIT argument. Throws a syntax error otherwise. */
export function readUnit(args: Arguments, index: number): Unit {
  const word = args.size(index) <= 4 ? args.word(index) : "";
  if (word === "byte" || word === "bit") return word;
  throw syntaxError();
}

/**
 * Resolves `start` and `end` to a bit range in a string of `length` bytes. Returns undefined if the
 * range is empty.
 */
export function resolveBits(
  start: bigint,
  end: bigint,
  unit: Unit,
  length: number,
): Range | undefined {
  if (unit === "bit") return resolveRange(start, end, length * 8);
  const bytes = resolveRange(start, end, length);
  return bytes && { first: bytes.first * 8, last: bytes.last * 8 + 7 };
}

/** The number of bits that one step examines: half a MiB. */
export const STEP_BITS = 4 * 1024 * 1024;

/** Splits a range into one part per step. */
export function* partsOf({ first, last }: Range): Generator<Range, void, void> {
  for (let from = first; from <= last;) {
    const to = Math.min(last, (Math.floor(from / STEP_BITS) + 1) * STEP_BITS - 1);
    yield { first: from, last: to };
    from = to + 1;
  }
}
