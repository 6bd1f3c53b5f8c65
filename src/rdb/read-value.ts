// Reads the elements of a collection in the RDB format, in batches, from any of its encodings.

import { latin1 } from "../base/latin1.ts";
import { readDouble } from "../commands/strtod.ts";
import {
  bytesOf,
  integerItems,
  listpackItems,
  type PackedItem,
  ziplistItems,
  zipmapItems,
} from "./packed.ts";
import { broken } from "./rdb-error.ts";
import type { RdbInput } from "./rdb-input.ts";
import { TYPE } from "./value-types.ts";

/** A batch of elements. For a hash, `items` has alternating fields and values. */
export interface SomeElements {
  readonly items: readonly Uint8Array[];
  /** For a sorted set, the score of each member. */
  readonly scores?: readonly number[];
  /**
   * For a hash with expiring fields, the expiry of each field in ms since the epoch, or 0 for none.
   */
  readonly expiries?: readonly number[];
}

/** The number of items per batch, for encodings that store each element separately. */
const AT_ONCE = 256;
/** The scores that the lengths 253, 254 and 255 represent in the text encoding. */
const SCORES = [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY] as const;

/**
 * Yields the elements of a list, set, sorted set or hash whose encoding is `type` (see TYPE).
 * Throws RdbError RDB_BROKEN.
 */
export function* readElements(input: RdbInput, type: number): Generator<SomeElements, void, void> {
  switch (type) {
    case TYPE.list:
    case TYPE.set:
      yield* strings(input, input.count());
      return;
    case TYPE.hash:
      yield* strings(input, input.count() * 2);
      return;
    case TYPE.hashExpiring:
      yield* expiringFields(input);
      return;
    case TYPE.hashExpiringOfRedis:
      yield* expiringFieldsOfRedis(input);
      return;
    case TYPE.hashListpackExpiring:
      // Skip the earliest expiry.
      input.take(8);
      yield fieldsWithTimes(listpackItems(input.string()));
      return;
    case TYPE.zsetText:
    case TYPE.zset:
      yield* members(input, type === TYPE.zset);
      return;
    case TYPE.listOfZiplists:
      for (let left = input.count(); left > 0; left--) {
        yield { items: ziplistItems(input.string()).map(bytesOf) };
      }
      return;
    case TYPE.listOfListpacks:
      for (let left = input.count(); left > 0; left--) {
        const isPlain = input.length() === 1;
        const node = input.string();
        yield { items: isPlain ? [node] : listpackItems(node).map(bytesOf) };
      }
      return;
    default:
      yield packed(input.string(), type);
  }
}

function* strings(input: RdbInput, count: number): Generator<SomeElements, void, void> {
  for (let left = count; left > 0;) {
    const items: Uint8Array[] = [];
    while (left > 0 && items.length < AT_ONCE) {
      items.push(input.string());
      left--;
    }
    yield { items };
  }
}

function* expiringFields(input: RdbInput): Generator<SomeElements, void, void> {
  for (let left = input.count(); left > 0;) {
    const items: Uint8Array[] = [];
    const expiries: number[] = [];
    while (left > 0 && items.length < AT_ONCE) {
      items.push(input.string(), input.string());
      expiries.push(Math.max(0, Number(input.view(8).getBigInt64(0, true))));
      left--;
    }
    yield { items, expiries };
  }
}

/** Redis stores each expiry as its distance from the earliest expiry plus 1, or as 0 for none. */
function* expiringFieldsOfRedis(input: RdbInput): Generator<SomeElements, void, void> {
  const earliest = Number(input.view(8).getBigInt64(0, true));
  for (let left = input.count(); left > 0;) {
    const items: Uint8Array[] = [];
    const expiries: number[] = [];
    while (left > 0 && items.length < AT_ONCE) {
      const time = input.length();
      expiries.push(time === 0 ? 0 : earliest + time - 1);
      items.push(input.string(), input.string());
      left--;
    }
    yield { items, expiries };
  }
}

/** Splits a listpack that has a field, a value and an expiry for each element. */
function fieldsWithTimes(packed: readonly PackedItem[]): SomeElements {
  if (packed.length % 3 !== 0) throw broken("a collection has an incomplete element");
  return {
    items: packed.filter((_, at) => at % 3 !== 2).map(bytesOf),
    expiries: packed.filter((_, at) => at % 3 === 2).map((time) => Number(latin1(bytesOf(time)))),
  };
}

function* members(input: RdbInput, isBinary: boolean): Generator<SomeElements, void, void> {
  for (let left = input.count(); left > 0;) {
    const items: Uint8Array[] = [];
    const scores: number[] = [];
    while (left > 0 && items.length < AT_ONCE) {
      items.push(input.string());
      scores.push(checked(isBinary ? input.view(8).getFloat64(0, true) : scoreInText(input)));
      left--;
    }
    yield { items, scores };
  }
}

function scoreInText(input: RdbInput): number {
  const length = input.u8();
  return length < 253 ? Number(latin1(input.take(length))) : SCORES[length - 253]!;
}

function packed(pack: Uint8Array, type: number): SomeElements {
  const items = itemsOf(pack, type);
  if (type === TYPE.setIntegers || type === TYPE.setListpack || type === TYPE.listZiplist) {
    return { items: items.map(bytesOf) };
  }
  if (items.length % 2 !== 0) throw broken("a collection has an incomplete element");
  if (type !== TYPE.zsetListpack && type !== TYPE.zsetZiplist) return { items: items.map(bytesOf) };
  return {
    items: items.filter((_, at) => at % 2 === 0).map(bytesOf),
    scores: items.filter((_, at) => at % 2 === 1).map(scoreOf),
  };
}

function itemsOf(pack: Uint8Array, type: number): PackedItem[] {
  switch (type) {
    case TYPE.hashZipmap:
      return zipmapItems(pack);
    case TYPE.setIntegers:
      return integerItems(pack);
    case TYPE.hashListpack:
    case TYPE.zsetListpack:
    case TYPE.setListpack:
      return listpackItems(pack);
    default:
      return ziplistItems(pack);
  }
}

const scoreOf = (item: PackedItem): number =>
  checked(typeof item === "object" ? readDouble(latin1(item), false) : Number(item));

function checked(score: number): number {
  if (Number.isNaN(score)) throw broken("a score is not a number");
  return score;
}
