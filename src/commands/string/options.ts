// Parses the options of SET, MSETEX and GETEX, and of their counterparts for hash fields.

import type { Arguments } from "../../store/arguments.ts";
import { syntaxError } from "../../store/command.ts";
import type { ExpiryForm } from "../parse.ts";
import type { Comparison } from "./comparison.ts";

/** The options that were given. */
export interface Options {
  /** Write only if the key does not exist (NX), or only if it exists (XX). */
  condition: "nx" | "xx" | undefined;
  /** Write only if the value or its digest equals an argument, or only if it does not. */
  comparison: Comparison | undefined;
  /** The condition that corresponds to NX and XX for the fields of a hash (FNX, FXX). */
  fields: "fnx" | "fxx" | undefined;
  get: boolean;
  keepTtl: boolean;
  persist: boolean;
  /** The last expiry option, with the argument index of its value. */
  expiry: { readonly word: string; readonly index: number; readonly form: ExpiryForm } | undefined;
}

export const EXPIRY_FORMS: ReadonlyMap<string, ExpiryForm> = new Map([
  ["ex", { unitMs: 1000, absolute: false }],
  ["px", { unitMs: 1, absolute: false }],
  ["exat", { unitMs: 1000, absolute: true }],
  ["pxat", { unitMs: 1, absolute: true }],
]);

/**
 * Parses the options from argument `from` to before `end`. Throws a syntax error for an option that
 * is not in `allowed`, or that conflicts with another. NX, XX and comparisons exclude each other.
 * KEEPTTL and PERSIST conflict with an expiry. Different forms of expiry conflict with each other,
 * but the same form may be repeated.
 */
export function readOptions(
  args: Arguments,
  from: number,
  allowed: ReadonlySet<string>,
  end = args.length,
): Options {
  const options: Options = {
    condition: undefined,
    comparison: undefined,
    fields: undefined,
    get: false,
    keepTtl: false,
    persist: false,
    expiry: undefined,
  };
  for (let i = from; i < end; i++) {
    const word = args.size(i) <= LONGEST_OPTION ? args.word(i) : "";
    if (!allowed.has(word)) throw syntaxError();
    switch (word) {
      case "nx":
      case "xx":
        if (options.condition !== undefined && options.condition !== word) throw syntaxError();
        if (options.comparison !== undefined) throw syntaxError();
        options.condition = word;
        break;
      case "ifeq":
      case "ifne":
      case "ifdeq":
      case "ifdne":
        if (options.condition !== undefined || ++i === end) throw syntaxError();
        if (options.comparison !== undefined && options.comparison.word !== word) {
          throw syntaxError();
        }
        options.comparison = { word, index: i };
        break;
      case "fnx":
      case "fxx":
        if (options.fields !== undefined && options.fields !== word) throw syntaxError();
        options.fields = word;
        break;
      case "get":
        options.get = true;
        break;
      case "keepttl":
        if (options.expiry !== undefined) throw syntaxError();
        options.keepTtl = true;
        break;
      case "persist":
        if (options.expiry !== undefined) throw syntaxError();
        options.persist = true;
        break;
      default:
        options.expiry = readExpiryOption(end, i, word, options);
        i++;
    }
  }
  return options;
}

function readExpiryOption(
  end: number,
  index: number,
  word: string,
  before: Options,
): Options["expiry"] {
  const form = EXPIRY_FORMS.get(word);
  const another = before.expiry !== undefined && before.expiry.word !== word;
  if (form === undefined || another || before.keepTtl || before.persist) throw syntaxError();
  if (index + 1 === end) throw syntaxError();
  return { word, index: index + 1, form };
}

const LONGEST_OPTION = "keepttl".length;
