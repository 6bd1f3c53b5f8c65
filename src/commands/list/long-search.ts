// Searches long lists in steps, for LPOS, LREM and LINSERT.

import { KERNEL_LIMIT } from "../../base/layouts/limits.ts";
import type { Call, Command } from "../../store/command.ts";
import { Elements } from "../../store/elements.ts";
import { KIND, type TypesKernelExports } from "../../store/kernel/kernel-types.ts";
import type { Computation } from "../../store/slices/computation.ts";
import { StagingKey } from "../../store/slices/staging-key.ts";
import { runInKernel } from "../kernel-command.ts";
import { runWords } from "../kernel-words.ts";
import { type CommandKeys, type Look, lookThrough } from "../long-look.ts";
import { type ElementParts, type Made, make } from "../store-result.ts";

/** The maximum numbers of elements that one step examines, and of matches that it records. */
const STEP_ELEMENTS = 20_000;
const STEP_FOUND = 1000;

/**
 * Runs a command in the kernel if the list is short enough. For a longer list, validates the
 * arguments and runs `search`.
 */
export const searching =
  <Result>(search: (call: Call) => Look<Result>): Command["run"] =>
  (call) => {
    const { args, database, store } = call;
    const { kind, size } = list(call);
    if (kind !== KIND.list || size <= KERNEL_LIMIT.searchedElements) {
      runInKernel(call);
      return;
    }
    // Run the command on a missing key, so that the kernel validates the arguments.
    const words = args.copy();
    words[1] = new StagingKey(store).name;
    runWords({ store, database: store.staging }, words);
    // Count the search as an access.
    database.find(call.key(1));
    lookThrough(call, [1], true, search(call));
  };

/** The element to search for, and the direction and limits of the search. */
export interface Search {
  readonly element: Uint8Array;
  readonly isBackwards: boolean;
  /**
   * `passed` is the number of matches to skip, `wanted` the number of matches to return, and `most`
   * the maximum number of elements to examine.
   */
  readonly passed: number;
  readonly wanted: number;
  readonly most: number;
}

/** Returns the ranks of the matching elements in the order in which they are found. */
export function* ranksOf(keys: CommandKeys, search: Search): Computation<number[]> {
  const { element, isBackwards, wanted } = search;
  const { size } = list(keys);
  const ranks: number[] = [];
  const most = Math.min(search.most, size);
  let passed = search.passed;
  for (let looked = 0; looked < most;) {
    const types = openAgain(keys, size);
    const { pointer, length } = keys.store.place(element);
    const end = Math.min(most, looked + STEP_ELEMENTS);
    for (let found = 0; looked < end && found < STEP_FOUND; found++) {
      const from = isBackwards ? size - 1 - looked : looked;
      const rank = types.listSearch(from, isBackwards ? 1 : 0, end - looked, pointer, length);
      if (rank < 0) {
        looked = end;
        break;
      }
      looked = (isBackwards ? size - 1 - rank : rank) + 1;
      if (passed > 0) passed--;
      else if (ranks.push(rank) === wanted) return ranks;
    }
    yield;
  }
  return ranks;
}

/** Opens the value at argument 1. */
export const list = (keys: CommandKeys): Elements =>
  new Elements(keys.store, keys.database.index, keys.key(1));

/** Reopens the list. Throws if the list has changed, which restarts the command. */
function openAgain(keys: CommandKeys, size: number): TypesKernelExports {
  const { kind, size: now } = list(keys);
  if (kind !== KIND.list || now !== size) throw new Error("the list has changed");
  return keys.store.types;
}

/** Builds a copy of the list without the elements at `ranks`, which must be ascending. */
export function without(keys: CommandKeys, ranks: readonly number[]): Computation<Made> {
  const parts = function* (): ElementParts {
    const { size } = list(keys);
    let next = 0;
    for (let rank = 0; rank < size; rank += STEP_FOUND) {
      const names = list(keys).names(rank, STEP_FOUND);
      yield {
        names: names.filter((_, i) => {
          const isGone = ranks[next] === rank + i;
          if (isGone) next++;
          return !isGone;
        }),
      };
    }
  };
  return make(keys.store, "rpush", parts());
}
