// The functions of REDUCE.

import { crc32 } from "../../base/crc32.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { ownValue } from "../../base/own-value.ts";
import type { ByteString } from "../definition.ts";
import { excerpt, unsupported } from "../errors.ts";
import { WordReader } from "../word-reader.ts";
import {
  type Accumulator,
  Deviation,
  DistinctCount,
  DistinctList,
  FirstRows,
  Fold,
  Quantile,
  Sum,
} from "./accumulators.ts";
import { MAX_SAMPLE_SIZE } from "./limits.ts";
import type { Order } from "./order.ts";
import { propertyName, type ReducerCall } from "./request.ts";
import { identityOf, isList, type Row, toNumber, type Value } from "./value.ts";

export interface Reducer {
  /** Returns what a row adds to the accumulator of its group. */
  itemsOf(row: Row): readonly Value[];
  create(): Accumulator;
}

interface ReducerArguments {
  readonly words: WordReader;
  /** Reads the name of a property, and returns its slot. */
  property(): number;
  /** The order of the incoming rows. */
  readonly order: Order;
}

const REDUCERS: Readonly<Record<string, (args: ReducerArguments) => Reducer>> = {
  COUNT: () => ({ itemsOf: () => [1], create: () => new Fold(0, (a, b) => a + b) }),
  COUNT_DISTINCT: countDistinct,
  COUNT_DISTINCTISH: countDistinct,
  SUM: ({ property }) => ({
    itemsOf: numbers(property(), (number) => [1, number]),
    create: () => new Sum((sum) => sum),
  }),
  AVG: ({ property }) => ({
    itemsOf: numbers(property(), (number) => [1, number]),
    create: () => new Sum((sum, count) => sum / count),
  }),
  MIN: ({ property }) => ({
    itemsOf: numbers(property()),
    create: () => new Fold(Number.POSITIVE_INFINITY, Math.min),
  }),
  MAX: ({ property }) => ({
    itemsOf: numbers(property()),
    create: () => new Fold(Number.NEGATIVE_INFINITY, Math.max),
  }),
  STDDEV: ({ property }) => ({
    itemsOf: numbers(property(), (number) => [1, number, 0]),
    create: () => new Deviation(),
  }),
  QUANTILE: quantile,
  TOLIST: toList,
  FIRST_VALUE: firstValue,
  RANDOM_SAMPLE: randomSample,
};

/** Compiles a reducer for rows in this order. Throws CommandError if its arguments are invalid. */
export function compileReducer(
  { reducer: name, args }: ReducerCall,
  slotOf: (property: ByteString) => number,
  order: Order,
): Reducer {
  const compile = ownValue(REDUCERS, name);
  if (compile === undefined) {
    throw unsupported(`REDUCE ${excerpt(name)}`, `use ${Object.keys(REDUCERS).join(", ")}`);
  }
  const words = new WordReader(args);
  const reducer = compile({
    words,
    order,
    property: () => slotOf(propertyName(words.value(name))),
  });
  words.end();
  return reducer;
}

/** Turns the numbers in a slot into items, and ignores other values. */
function numbers(slot: number, itemOf: (number: number) => Value = Number): Reducer["itemsOf"] {
  return (row) => {
    const items: Value[] = [];
    for (const value of elementsOf(row[slot])) {
      const number = toNumber(value);
      if (number !== undefined) items.push(itemOf(number));
    }
    return items;
  };
}

function elementsOf(value: Value = null): readonly Value[] {
  if (value === null) return [];
  return isList(value) ? value : [value];
}

function countDistinct({ property }: ReducerArguments): Reducer {
  const slot = property();
  return {
    itemsOf: (row) => (row[slot] === null ? [] : [row[slot]!]),
    create: () => new DistinctCount(),
  };
}

function toList({ property }: ReducerArguments): Reducer {
  const slot = property();
  return { itemsOf: (row) => elementsOf(row[slot]), create: () => new DistinctList() };
}

function quantile({ property, words }: ReducerArguments): Reducer {
  const itemsOf = numbers(property());
  const fraction = words.number("QUANTILE", 0, 1);
  return { itemsOf, create: () => new Quantile(fraction) };
}

function firstValue({ property, words, order }: ReducerArguments): Reducer {
  const slot = property();
  const keys = words.take("BY")
    ? [{ slot: property(), descending: !words.take("ASC") && words.take("DESC") }, ...order]
    : order;
  const result = (rows: Row[]) => rows[0]?.[slot] ?? null;
  return { itemsOf: (row) => [row], create: () => new FirstRows(keys, 1, result) };
}

const BY_HASH_AND_VALUE: Order = [0, 1].map((slot) => ({ slot, descending: false }));
/** Multiplying by this odd constant removes the linear patterns of a CRC. */
const GOLDEN_RATIO = 0x9e37_79b1;

/** Samples the rows with the lowest hashes, so that every member draws the same sample. */
function randomSample({ property, words, order }: ReducerArguments): Reducer {
  const slot = property();
  const size = words.integer("RANDOM_SAMPLE", 0, MAX_SAMPLE_SIZE);
  const hashOf = (row: Row) => {
    const identity = identityOf(order.map((key) => row[key.slot] ?? null));
    return Math.imul(crc32(fromLatin1(identity)), GOLDEN_RATIO);
  };
  const result = (rows: Row[]) => rows.map(([, value = null]) => value);
  return {
    itemsOf: (row) => (row[slot] === null ? [] : [[hashOf(row), row[slot]!]]),
    create: () => new FirstRows(BY_HASH_AND_VALUE, size, result),
  };
}
