// Finds the positions of a command's keys, for the server and for the codec.

import { listOf } from "./list-of.ts";

/**
 * The positions of a command's keys: every `step`-th argument from `first` to `last`. A negative
 * `last` counts from the end. All fields are 0 if the command has no keys.
 */
export interface KeyRange {
  readonly first: number;
  readonly last: number;
  readonly step: number;
}

/** Returns the indexes that a range covers in a command with `length` arguments. */
export function rangeOf({ first, last, step }: KeyRange, length: number): number[] {
  if (first <= 0) return [];
  const end = last < 0 ? length + last : Math.min(last, length - 1);
  const indexes: number[] = [];
  for (let i = first; i <= end; i += step) indexes.push(i);
  return indexes;
}

/** Returns the indexes of the keys among the arguments. The command name has index 0. */
export interface FindKeys {
  (args: readonly string[]): number[];
  /** The function of this file that created the finder, and its arguments. The build reads it. */
  readonly madeBy?: readonly [maker: (...args: never[]) => FindKeys, ...args: number[]];
}

const made = (madeBy: NonNullable<FindKeys["madeBy"]>, find: FindKeys): FindKeys =>
  Object.assign(find, { madeBy });

/**
 * Finds keys that follow a key count at index `at`. Each key starts a group of `step` arguments.
 * Finds none if there are fewer arguments than the count requires.
 */
export function counted(at: number, step = 1): FindKeys {
  return made([counted, at, step], (args) => {
    const count = Number(args[at]);
    if (!Number.isSafeInteger(count) || count < 1 || at + count * step >= args.length) return [];
    const indexes = [];
    for (let i = 0; i < count; i++) indexes.push(at + 1 + i * step);
    return indexes;
  });
}

/** Finds a destination key in the first argument, and source keys after a count at index `at`. */
export function countedBehindTarget(at: number): FindKeys {
  const sources = counted(at);
  return made([countedBehindTarget, at], (args) => {
    const found = sources(args);
    return found.length === 0 ? [] : [1, ...found];
  });
}

/** The number of arguments that each option takes. */
const WITH_ARGUMENTS: ReadonlyMap<string, number> = /* @__PURE__ */ new Map([
  ["limit", 2],
  ["get", 1],
  ["by", 1],
]);

/**
 * Finds the key in the first argument, and the key after the last STORE or STOREDIST option.
 * Options start at index `from`.
 */
export function withTarget(from: number): FindKeys {
  return made([withTarget, from], (args) => {
    let stored: number | undefined;
    for (let i = from; i < args.length - 1; i++) {
      const word = args[i]!.toLowerCase();
      if (word === "store" || word === "storedist") stored = ++i;
      else i += WITH_ARGUMENTS.get(word) ?? 0;
    }
    return stored === undefined ? [1] : [1, stored];
  });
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

/** Finds the keys of MIGRATE: the arguments after KEYS, or else the third argument. */
export const ofMigrate: FindKeys = (args) => {
  for (let at = 6; at < args.length; at++) {
    const word = args[at]!.toLowerCase();
    if (word === "auth") at += 1;
    else if (word === "auth2") at += 2;
    else if (word === "keys") return listOf(args.length - at - 1, (i) => at + 1 + i);
  }
  return [3];
};
