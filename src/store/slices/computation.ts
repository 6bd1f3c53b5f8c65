// Long computations in steps.

/**
 * Comes to a result in steps, each well under a millisecond: where it yields, others may come in
 * between.
 */
export type Computation<Result> = Generator<undefined, Result, void>;

/** Does all steps now, with nobody in between. */
export function resultOf<Result>(computation: Computation<Result>): Result {
  for (;;) {
    const { done, value } = computation.next();
    if (done) return value;
  }
}

/** Items that are sorted or merged in one step, and those that are mapped. */
const STEP_ITEMS = 1000;
const STEP_MAPPED = 5000;

/** The items, some at a time. */
export function* inParts<Item>(items: readonly Item[]): Generator<Item[], void, void> {
  for (let from = 0; from < items.length; from += PART_ITEMS) {
    yield items.slice(from, from + PART_ITEMS);
  }
}

const PART_ITEMS = 500;

/** What something makes of each item. */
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

/** The items in an order; equal ones stay as they were. */
export function* sorted<Item>(
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
): Computation<Item[]> {
  const places = yield* sortedPlaces(items.length, (a, b) => compare(items[a]!, items[b]!));
  return yield* mapped(places, (place) => items[place]!);
}

/**
 * The numbers below `count` in an order; equal ones stay as they were. They take no memory that
 * would have to be looked through for garbage.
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

/** The numbers below `count`. */
export function places(count: number): Uint32Array<ArrayBuffer> {
  const all = new Uint32Array(count);
  for (let i = 0; i < count; i++) all[i] = i;
  return all;
}

/** Two runs that lie one behind the other, each in order. */
interface Runs {
  readonly from: Uint32Array;
  readonly at: number;
  readonly middle: number;
  readonly end: number;
}

/** Merges them into the same place of another array. */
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
