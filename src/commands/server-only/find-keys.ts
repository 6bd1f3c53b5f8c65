// Finds the keys of commands whose key positions depend on their arguments.

import { listOf } from "../../base/list-of.ts";
/** Returns the indexes of the keys among the arguments. The command name has index 0. */
export type FindKeys = (args: readonly string[]) => number[];

/**
 * Finds keys that follow a key count at index `at`. Finds none if there are fewer arguments than
 * the count requires.
 */
export function counted(at: number): FindKeys {
  return (args) => {
    const count = Number(args[at]);
    if (!Number.isSafeInteger(count) || count < 1 || at + count >= args.length) return [];
    const indexes = [];
    for (let i = 1; i <= count; i++) indexes.push(at + i);
    return indexes;
  };
}

/** Finds a destination key in the first argument, and source keys after a count at index `at`. */
export function countedBehindTarget(at: number): FindKeys {
  const sources = counted(at);
  return (args) => {
    const found = sources(args);
    return found.length === 0 ? [] : [1, ...found];
  };
}

/** The number of arguments that each option takes. */
const WITH_ARGUMENTS: ReadonlyMap<string, number> = new Map([
  ["limit", 2],
  ["get", 1],
  ["by", 1],
]);

/**
 * Finds the key in the first argument, and the key after the last STORE or STOREDIST option.
 * Options start at index `from`.
 */
export function withTarget(from: number): FindKeys {
  return (args) => {
    let stored: number | undefined;
    for (let i = from; i < args.length - 1; i++) {
      const word = args[i]!.toLowerCase();
      if (word === "store" || word === "storedist") stored = ++i;
      else i += WITH_ARGUMENTS.get(word) ?? 0;
    }
    return stored === undefined ? [1] : [1, stored];
  };
}

/** Finds the stream keys, which are the first half of the arguments after STREAMS. */
export const ofStreams: FindKeys = (args) => {
  let at = 1;
  // A group or a consumer may be named "streams", too.
  while (at < args.length && args[at]!.toLowerCase() !== "streams") {
    const option = args[at]!.toLowerCase();
    at += option === "group" ? 3 : option === "count" || option === "block" ? 2 : 1;
  }
  if (at >= args.length) return [];
  const first = at + 1;
  const count = Math.floor((args.length - first) / 2);
  return listOf(count, (i) => first + i);
};
