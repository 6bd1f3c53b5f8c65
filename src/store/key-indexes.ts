// Finds the arguments of a command that are keys. Permissions, routing and notifications must agree
// on them, so all use this file.

import { rangeOf } from "../base/find-keys.ts";
import { latin1 } from "../base/latin1.ts";
import type { Command, KeyRange } from "./command.ts";

/** The fields of a command's row that locate its keys. */
export interface KeyFinder {
  readonly keys: KeyRange;
  readonly findKeys?: Command["findKeys"] | undefined;
}

/** The length of the longest keyword or number, with a margin. */
const MAX_WORD_BYTES = 64;

/**
 * Returns the indexes of the keys among `length` arguments, which include the command name. `texts`
 * returns the arguments, and is called only if the positions depend on them.
 */
export function findKeyIndexes(
  { keys, findKeys }: KeyFinder,
  length: number,
  texts: () => readonly string[],
): number[] {
  return findKeys === undefined ? rangeOf(keys, length) : findKeys(texts());
}

/** Like findKeyIndexes(), for arguments that are bytes. */
export function keyIndexes(
  command: KeyFinder,
  args: readonly Uint8Array[] | { readonly length: number; views(): readonly Uint8Array[] },
): number[] {
  return findKeyIndexes(command, args.length, () =>
    ("views" in args ? args.views() : args).map(textOf),
  );
}

/** A long first argument is a script or a key, whose text has no effect on the positions. */
const textOf = (argument: Uint8Array, index: number): string =>
  index === 1 && argument.length > MAX_WORD_BYTES ? "" : latin1(argument);
