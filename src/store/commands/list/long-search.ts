// LPOS, LREM and LINSERT of long lists: the element is looked for in steps.

import { Elements } from "../../elements.ts";
import { KIND, type TypesKernelExports } from "../../kernel/kernel-types.ts";
import type { Computation } from "../../slices/computation.ts";
import { StagingKey } from "../../slices/staging-key.ts";
import type { Call, Command } from "../command.ts";
import { needsAllTypes, runInKernel } from "../kernel-command.ts";
import { runWords } from "../kernel-words.ts";
import { type CommandKeys, type Look, lookThrough } from "../long-look.ts";
import { type ElementParts, type Made, make } from "../store-result.ts";

/** The kernel searches shorter lists (assembly/kernel/commands/list-search.ts). */
const MOST_SEARCHED = 100_000;
/** Elements that one step looks at, and those that are equal that it notes. */
const STEP_ELEMENTS = 20_000;
const STEP_FOUND = 1000;

/**
 * Has the kernel run a command on a list that is short enough, and `search` do it for a longer one,
 * when its arguments are known to be right.
 */
export const searching = <Result>(search: (call: Call) => Look<Result>): Command["run"] =>
  needsAllTypes("lists", (call) => {
    const { args, database, store } = call;
    const { kind, size } = list(call);
    if (kind !== KIND.list || size <= MOST_SEARCHED) {
      runInKernel(call);
      return;
    }
    // Where there is no list, the kernel says what is wrong with the arguments.
    const words = args.copy();
    words[1] = new StagingKey(store).name;
    runWords({ store, database: store.staging }, words);
    // It counts as an access.
    database.find(call.key(1));
    lookThrough(call, [1], true, search(call));
  });

/** What is looked for, and where. */
export interface Search {
  readonly element: Uint8Array;
  readonly isBackwards: boolean;
  /**
   * How many that are equal are passed before the first one that counts, how many count, and how
   * many elements are looked at.
   */
  readonly passed: number;
  readonly wanted: number;
  readonly most: number;
}

/** The ranks of the elements that are equal, in the order in which they are found. */
export function* ranksOf(keys: CommandKeys, search: Search): Computation<number[]> {
  const { element, isBackwards, wanted } = search;
  const { size } = list(keys);
  const ranks: number[] = [];
  const most = Math.min(search.most, size);
  let passed = search.passed;
  for (let looked = 0; looked < most; ) {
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

/** Opens what is at argument 1. */
export const list = (keys: CommandKeys): Elements =>
  new Elements(keys.store, keys.database.index, keys.key(1));

/**
 * Opens the list once more. Throws where it is not the same any more, which has the command begin
 * anew.
 */
function openAgain(keys: CommandKeys, size: number): TypesKernelExports {
  const { kind, size: now } = list(keys);
  if (kind !== KIND.list || now !== size) throw new Error("the list has changed");
  return keys.store.types;
}

/** A list without the elements of some ranks, in ascending order. */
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
