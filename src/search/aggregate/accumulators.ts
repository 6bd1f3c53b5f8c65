// The state of one reducer in one group.

import { type Computation, sorted } from "../../store/slices/computation.ts";
import { compareRows, type Order } from "./order.ts";
import { compareValues, type Row, sizeOf, type Value } from "./value.ts";
import { ValueMap } from "./value-map.ts";

/**
 * Accumulates items in any order. Adding the items() of another accumulator has the same effect as
 * adding everything that it received, which is how the groups of partitions are merged.
 */
export interface Accumulator<Item extends Value = Value> {
  /** Returns the number of bytes by which the accumulator grew. */
  add(item: Item): number;
  items(): readonly Item[];
  /** Runs before result(). */
  sort?(): Computation<void>;
  result(): Value;
}

/** Combines numbers with an associative operation. */
export class Fold implements Accumulator<number> {
  readonly #combine: (a: number, b: number) => number;
  #value: number;

  constructor(initial: number, combine: (a: number, b: number) => number) {
    this.#value = initial;
    this.#combine = combine;
  }

  add(item: number): number {
    this.#value = this.#combine(this.#value, item);
    return 0;
  }

  items(): number[] {
    return [this.#value];
  }

  result(): number {
    return this.#value;
  }
}

type Subtotal = readonly [count: number, sum: number];

/** Adds with Neumaier's compensation, so that rounding hardly depends on the order of the rows. */
export class Sum implements Accumulator<Subtotal> {
  readonly #result: (sum: number, count: number) => number;
  #count = 0;
  #sum = 0;
  #error = 0;

  constructor(result: (sum: number, count: number) => number) {
    this.#result = result;
  }

  add([count, value]: Subtotal): number {
    const old = this.#sum;
    const sum = old + value;
    if (Number.isFinite(sum)) {
      this.#error += Math.abs(old) >= Math.abs(value) ? old - sum + value : value - sum + old;
    }
    this.#sum = sum;
    this.#count += count;
    return 0;
  }

  items(): Subtotal[] {
    return [
      [this.#count, this.#sum],
      [0, this.#error],
    ];
  }

  result(): number {
    return this.#result(this.#sum + this.#error, this.#count);
  }
}

type Moments = readonly [count: number, mean: number, squaredDeviations: number];

/** Computes the sample standard deviation with the pairwise update of Chan, Golub and LeVeque. */
export class Deviation implements Accumulator<Moments> {
  #count = 0;
  #mean = 0;
  #squares = 0;

  add([count, mean, squares]: Moments): number {
    const share = count / (this.#count + count);
    const delta = mean - this.#mean;
    this.#squares += squares + this.#count * share * delta * delta;
    this.#mean += delta * share;
    this.#count += count;
    return 0;
  }

  items(): Moments[] {
    return this.#count === 0 ? [] : [[this.#count, this.#mean, this.#squares]];
  }

  result(): number {
    return this.#count < 2 ? 0 : Math.sqrt(this.#squares / (this.#count - 1));
  }
}

/** Computes an exact quantile by the nearest-rank method. */
export class Quantile implements Accumulator<number> {
  readonly #fraction: number;
  #numbers: number[] = [];

  constructor(fraction: number) {
    this.#fraction = fraction;
  }

  add(item: number): number {
    this.#numbers.push(item);
    return sizeOf(item);
  }

  items(): number[] {
    return this.#numbers;
  }

  *sort(): Computation<void> {
    this.#numbers = yield* sorted(this.#numbers, compareValues);
    yield;
  }

  result(): number {
    // The factor undoes rounding errors such as 0.07 * 100 > 7.
    const rank = Math.ceil(this.#fraction * this.#numbers.length * (1 - Number.EPSILON));
    return this.#numbers[Math.max(0, rank - 1)] ?? Number.NaN;
  }
}

export class DistinctCount implements Accumulator {
  readonly #values = new ValueMap<Value>();

  add(item: Value): number {
    const before = this.items().length;
    this.#values.obtain(item, () => item);
    // The map holds a second copy of the value.
    return this.items().length > before ? sizeOf(item) * 2 : 0;
  }

  items(): Value[] {
    return this.#values.entries;
  }

  result(): Value {
    return this.items().length;
  }
}

export class DistinctList extends DistinctCount {
  #sorted: Value[] = [];

  *sort(): Computation<void> {
    this.#sorted = yield* sorted(this.items(), compareValues);
    yield;
  }

  override result(): Value {
    return this.#sorted;
  }
}

/** Keeps the first few rows of an order. */
export class FirstRows implements Accumulator<Row> {
  readonly #order: Order;
  readonly #count: number;
  readonly #result: (rows: Row[]) => Value;
  readonly #rows: Row[] = [];

  constructor(order: Order, count: number, result: (rows: Row[]) => Value) {
    this.#order = order;
    this.#count = count;
    this.#result = result;
  }

  add(row: Row): number {
    const rows = this.#rows;
    const at = rows.findLastIndex((other) => compareRows(this.#order, other, row) <= 0) + 1;
    if (at === this.#count) return 0;
    rows.splice(at, 0, row);
    return sizeOf(row) - (rows.length > this.#count ? sizeOf(rows.pop()!) : 0);
  }

  items(): Row[] {
    return this.#rows;
  }

  result(): Value {
    return this.#result(this.#rows);
  }
}
