// Parses the cursor and the options of SCAN, HSCAN and related commands.

import type { ArgumentReader } from "../store/arguments.ts";
import { CommandError, syntaxError } from "../store/command.ts";
import { Glob } from "../store/glob.ts";
import { VALUE_TYPES } from "../store/types/registry.ts";
import { parseDigits, readInteger } from "./parse.ts";

/** The options of a scan. */
export interface ScanOptions {
  /** The approximate number of elements that one call examines. */
  count: number;
  /** The MATCH pattern. */
  pattern: Glob | undefined;
  /** For SCAN: the Redis name of the type to return. */
  type: string | undefined;
  /** True to return fields or members without their values or scores. */
  withoutValues: boolean;
}

const DEFAULT_COUNT = 10;

/** Matches what strtoul() in C parses completely. An empty string is 0. */
const CURSOR = /^(?:[+-]?[0-9]+)?$/;
const MAX_CURSOR_CHARACTERS = 64;

/** Parses a cursor, which may be any unsigned 64-bit number. Throws "invalid cursor". */
export function readCursor(args: ArgumentReader, index: number): bigint {
  const text = args.size(index) <= MAX_CURSOR_CHARACTERS ? args.text(index) : "?";
  const small = parseDigits(text);
  if (small >= 0) return BigInt(small);
  if (!CURSOR.test(text)) throw invalidCursor();
  const distance = BigInt(text.replace(/^[+-]/, "") || "0");
  if (BigInt.asUintN(64, distance) !== distance) throw invalidCursor();
  return BigInt.asUintN(64, text.startsWith("-") ? -distance : distance);
}

const invalidCursor = (): CommandError => new CommandError("ERR invalid cursor");

/** The option that a scan command supports in addition to MATCH and COUNT. */
export type ScanWord = "type" | "novalues" | "noscores";

/** Parses the options from argument `from` on. */
export function readScanOptions(args: ArgumentReader, from: number, own?: ScanWord): ScanOptions {
  const options: ScanOptions = {
    count: DEFAULT_COUNT,
    pattern: undefined,
    type: undefined,
    withoutValues: false,
  };
  for (let i = from; i < args.length; i += 2) {
    const option = args.word(i);
    if (option === own && option !== "type") {
      options.withoutValues = true;
      i--;
      continue;
    }
    if (i + 1 === args.length) throw syntaxError();
    if (option === "count") {
      options.count = Number(readInteger(args, i + 1));
      if (options.count < 1) throw syntaxError();
    } else if (option === "match") {
      options.pattern = new Glob(args.bytes(i + 1));
    } else if (option === "type" && own === "type") {
      const word = args.word(i + 1);
      options.type = VALUE_TYPES.find(({ name }) => name.toLowerCase() === word)?.name ?? word;
    } else {
      throw syntaxError();
    }
  }
  return options;
}

/**
 * Returns true if there is no pattern, or the pattern matches the key or field that `text` returns.
 */
export function isMeant(pattern: Glob | undefined, text: () => Uint8Array): boolean {
  return pattern === undefined || pattern.matches(text());
}
