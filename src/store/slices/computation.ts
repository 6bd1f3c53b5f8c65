// Long computations in steps.

import type { Pausable } from "../../base/pausable.ts";

/**
 * A computation that runs in steps of well under a millisecond. Other commands may run whenever it
 * yields.
 *
 * Declare generators in modules or classes. V8 builds a new prototype each time that it evaluates a
 * nested generator function, which takes longer than most commands.
 */
export type Computation<Result> = Generator<undefined, Result, void>;

/** Runs all steps without interruption, and returns the result. */
export function resultOf<Result>(computation: Pausable<Result>): Result {
  for (;;) {
    const { done, value } = computation.next();
    if (done) return value;
  }
}

/** Returns a computation without steps. */
// biome-ignore lint/correctness/useYield: the result is already known
export function* finished<Result>(result: Result): Computation<Result> {
  return result;
}

/** The number of items that are sorted or merged in one step, and the number that are mapped. */
const STEP_ITEMS = 1000;
const STEP_MAPPED = 5000;

/** Yields the items in batches. */
export function* inParts<Item>(items: readonly Item[]): Generator<Item[], void, void> {
  for (let from = 0; from < items.length; from += PART_ITEMS) {
    yield items.slice(from, from + PART_ITEMS);
  }
}

const PART_ITEMS = 500;

/** Counts the items of one batch per step, up to a limit. */
export function* counted(parts: Iterable<ArrayLike<unknown>>, limit: number): Computation<number> {
  let count = 0;
  for (const { length } of parts) {
    count += length;
    if (count >= limit) return limit;
    yield;
  }
  return count;
}

/** Maps the items in steps. */
export function* mapped<Item, Other>(
  items: ArrayLike<Item>,
  of: (item: Item, index: number) => Other,
): Computation<Other[]> {
  const others: Other[] = [];
  for (let i = 0; i < items.length; i++) {
    if (others.push(of(items[i]!, i)) % STEP_MAPPED === 0) yield;
  }
  return others;
}

/** Up to this many items are sorted by insertion, which avoids the setup of Array.sort(). */
const FEW_ITEMS = 12;

/** Sorts the items in a single step. The sort is stable. */
export function sortInPlace<Item>(items: Item[], compare: (a: Item, b: Item) => number): Item[] {
  if (items.length > FEW_ITEMS) return items.sort(compare);
  for (let next = 1; next < items.length; next++) {
    const item = items[next]!;
    let at = next;
    for (; at > 0 && compare(item, items[at - 1]!) < 0; at--) items[at] = items[at - 1]!;
    items[at] = item;
  }
  return items;
}

/** Sorts the items in steps. The sort is stable. */
export function* sorted<Item>(
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
): Computation<Item[]> {
  if (items.length <= STEP_ITEMS) return sortInPlace(items.slice(), compare);
  const places = yield* sortedPlaces(items.length, (a, b) => compare(items[a]!, items[b]!));
  return yield* mapped(places, (place) => items[place]!);
}

/**
 * A list of indexes. A long list is a typed array, which the garbage collector need not scan. A
 * short list is a plain array, which is faster to create.
 */
export type Places = Uint32Array | number[];

/** Sorts the indexes below `count` in steps. The sort is stable. */
export function* sortedPlaces(
  count: number,
  compare: (a: number, b: number) => number,
): Computation<Places> {
  const all = places(count);
  if (Array.isArray(all)) return sortInPlace(all, compare);
  let from: Uint32Array = all;
  for (let at = 0; at < count; at += STEP_ITEMS) {
    from.subarray(at, at + STEP_ITEMS).sort(compare);
    yield;
  }
  let to: Uint32Array = new Uint32Array(count);
  for (let length = STEP_ITEMS; length < count; length *= 2) {
    for (let at = 0; at < count; at += length * 2) {
      const middle = Math.min(at + length, count);
      yield* merge({ from, at, middle, end: Math.min(middle + length, count) }, to, compare);
    }
    [from, to] = [to, from];
  }
  return from;
}

/** Returns the indexes from 0 to `count` - 1. */
export function places(count: number): Places {
  const all = count > STEP_ITEMS ? new Uint32Array(count) : new Array<number>(count);
  for (let i = 0; i < count; i++) all[i] = i;
  return all;
}

/** Two adjacent sorted runs. */
interface Runs {
  readonly from: Uint32Array;
  readonly at: number;
  readonly middle: number;
  readonly end: number;
}

/** Merges two runs into the same range of another array. */
function* merge(
  { from, at, middle, end }: Runs,
  to: Uint32Array,
  compare: (a: number, b: number) => number,
): Computation<void> {
  let [i, j] = [at, middle];
  for (let next = at; next < end; next++) {
    const isNext = j === end || (i < middle && compare(from[i]!, from[j]!) <= 0);
    to[next] = isNext ? from[i++]! : from[j++]!;
    if (next % STEP_ITEMS === 0) yield;
  }
}
