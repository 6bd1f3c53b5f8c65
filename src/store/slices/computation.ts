// Long computations in steps.

/**
 * A computation that runs in steps of well under a millisecond. Other commands may run whenever it
 * yields.
 *
 * Declare generators in modules or classes. V8 builds a new prototype each time that it evaluates a
 * nested generator function, which takes longer than most commands.
 */
export type Computation<Result> = Generator<undefined, Result, void>;

/** Runs all steps without interruption, and returns the result. */
export function resultOf<Result>(computation: Computation<Result>): Result {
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

/** Sorts the items in steps. The sort is stable. */
export function* sorted<Item>(
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
): Computation<Item[]> {
  if (items.length <= STEP_ITEMS) return [...items].sort(compare);
  const places = yield* sortedPlaces(items.length, (a, b) => compare(items[a]!, items[b]!));
  return yield* mapped(places, (place) => items[place]!);
}

/**
 * Sorts the indexes below `count` in steps. The sort is stable, and uses typed arrays, which the
 * garbage collector need not scan.
 */
export function* sortedPlaces(
  count: number,
  compare: (a: number, b: number) => number,
): Computation<Uint32Array> {
  let from = places(count);
  for (let at = 0; at < count; at += STEP_ITEMS) {
    from.subarray(at, at + STEP_ITEMS).sort(compare);
    if (count > STEP_ITEMS) yield;
  }
  let to = count > STEP_ITEMS ? new Uint32Array(count) : from;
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
export function places(count: number): Uint32Array<ArrayBuffer> {
  const all = new Uint32Array(count);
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
