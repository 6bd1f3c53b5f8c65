// Implements the ordering and the pattern lookups of SORT. Strings have one character per byte.

import { type Call, CommandError, syntaxError } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { limitOf } from "../../store/slices/buffered-replies.ts";
import { type Computation, inParts, mapped, sortedPlaces } from "../../store/slices/computation.ts";
import type { LongReply, Steps } from "../../store/slices/steps.ts";
import { combine, type Source } from "../../store/sources.ts";
import { readInteger } from "../parse.ts";
import { type ElementParts, type Made, make, storing } from "../store-result.ts";
import { readDouble } from "../strtod.ts";
import { valueByPattern } from "./sort-patterns.ts";

interface SortOptions {
  /** The BY pattern. If undefined, the elements themselves are compared. */
  by: string | undefined;
  /** The GET patterns. If empty, the elements themselves are returned. */
  readonly gets: string[];
  start: number;
  /** A negative count means all elements. */
  count: number;
  isDescending: boolean;
  isAlpha: boolean;
  /** The index of the STORE destination argument. */
  target: number | undefined;
  /** True if a script called the command. */
  readonly isOfScript: boolean;
}

const KINDS = [KIND.list, KIND.set, KIND.zset];

/** A value that SORT returns or sorts by. Undefined if the value is missing. */
type Told = string | undefined;

/** Runs SORT, or SORT_RO if `mayStore` is false. */
export function sortElements(call: Call, mayStore: boolean): void {
  const { database, store } = call;
  const options = readOptions(call, mayStore);
  const { by, gets, target } = options;
  const looksElsewhere = by?.includes("*") || gets.some((get) => get.includes("*"));
  const limit = target === undefined ? limitOf(call.reply) : undefined;
  const resultOf = (source: Source, isStill: () => void) =>
    sortedValues(
      new Sorting({ database, store }, options, source),
      gets,
      limit,
      looksElsewhere ? isStill : undefined,
    );
  combine<readonly Told[] | Made>(call, [1], KINDS, () => {
    if (target === undefined) {
      return {
        compute: (sources, isStill) => resultOf(sources[0]!, isStill),
        tell: (told, reply) => replyAll(told as readonly Told[], reply),
      };
    }
    return storing(call, target, (sources, isStill) =>
      makeList(store, resultOf(sources[0]!, isStill)),
    );
  });
}

function* sortedValues(
  sorting: Sorting,
  gets: SortOptions["gets"],
  limit: ReturnType<typeof limitOf> | undefined,
  isStill: (() => void) | undefined,
): Computation<readonly Told[]> {
  const chosen = yield* sorting.chosen();
  const values = gets.length === 0 ? chosen : yield* sorting.valuesOf(chosen, gets, limit);
  isStill?.();
  return values;
}

function* makeList(store: Call["store"], values: Computation<readonly Told[]>): Computation<Made> {
  return yield* make(store, "rpush", namesOf(yield* values));
}

function* namesOf(told: readonly Told[]): ElementParts {
  for (const part of inParts(told)) yield { names: part.map((text) => text ?? "") };
}

function* replyAll(told: readonly Told[], reply: LongReply): Steps {
  reply.array(told.length);
  for (let i = 0; i < told.length; i++) {
    const text = told[i];
    if (text === undefined) reply.null();
    else reply.latin1(text);
    if (i % STEP_ELEMENTS === STEP_ELEMENTS - 1) yield;
  }
}

function readOptions({ args, isOfScript = false }: Call, mayStore: boolean): SortOptions {
  const options: SortOptions = {
    by: undefined,
    gets: [],
    start: 0,
    count: -1,
    isDescending: false,
    isAlpha: false,
    target: undefined,
    isOfScript,
  };
  for (let i = 2; i < args.length; i++) {
    const word = args.word(i);
    const left = args.length - i - 1;
    if (word === "asc") options.isDescending = false;
    else if (word === "desc") options.isDescending = true;
    else if (word === "alpha") options.isAlpha = true;
    else if (word === "limit" && left >= 2) {
      options.start = Math.max(0, Number(readInteger(args, ++i)));
      options.count = Number(readInteger(args, ++i));
    } else if (word === "store" && mayStore && left >= 1) options.target = ++i;
    else if (word === "by" && left >= 1) options.by = args.text(++i);
    else if (word === "get" && left >= 1) options.gets.push(args.text(++i));
    else throw syntaxError();
  }
  return options;
}

class Sorting {
  readonly #keys: Pick<Call, "database" | "store">;
  readonly #options: SortOptions;
  readonly #source: Source;

  constructor(keys: Pick<Call, "database" | "store">, options: SortOptions, source: Source) {
    this.#keys = keys;
    this.#options = options;
    this.#source = source;
  }

  /** Returns the requested elements in order. */
  *chosen(): Computation<readonly string[]> {
    const { by, count, isAlpha, isDescending, start, target, isOfScript } = this.#options;
    const { kind, size } = this.#source;
    const end = count < 0 ? size : Math.min(size, start + count);
    const isSet = kind === KIND.set;
    if (by === undefined || by.includes("*")) {
      return yield* this.#sorted(by, isAlpha);
    }
    // No sorting was requested. A set has no order, so it is sorted anyway for STORE and in
    // scripts, to make the result deterministic.
    if (isSet && (target !== undefined || isOfScript)) return yield* this.#sorted(undefined, true);
    if (isSet || !isDescending) return yield* this.#names(start, end);
    return (yield* this.#names(Math.max(0, size - end), size - Math.min(start, size))).reverse();
  }

  /**
   * Looks up the patterns for each element. `limit` is the limit of the reply that receives the
   * values.
   */
  *valuesOf(
    elements: readonly string[],
    patterns: readonly string[],
    limit?: Pick<LongReply, "checkLimit">,
  ): Computation<Told[]> {
    const values: Told[] = [];
    let bytes = 0;
    for (const [i, element] of elements.entries()) {
      for (const pattern of patterns) {
        const value = valueByPattern(this.#keys, pattern, element);
        values.push(value);
        bytes += value?.length ?? 0;
        limit?.checkLimit(bytes);
      }
      if (i % STEP_ELEMENTS === STEP_ELEMENTS - 1) yield;
    }
    return values;
  }

  *#names(from: number, to: number): Computation<string[]> {
    const names: string[] = [];
    while (from + names.length < to) {
      const most = Math.min(STEP_ELEMENTS, to - from - names.length);
      for (const name of this.#source.open().names(from + names.length, most)) names.push(name);
      if (most === STEP_ELEMENTS) yield;
    }
    return names;
  }

  /** Returns the requested elements, sorted by the values that `by` refers to. */
  *#sorted(by: string | undefined, isAlpha: boolean): Computation<string[]> {
    const { isDescending, target } = this.#options;
    const elements = yield* this.#names(0, this.#source.size);
    const keys: readonly Told[] =
      by === undefined ? elements : yield* this.valuesOf(elements, [by]);
    const isWhole = target !== undefined;
    const compare = isAlpha
      ? yield* comparingTexts(keys, isWhole)
      : yield* comparingNumbers(keys, elements);
    const direction = isDescending ? -1 : 1;
    // The stored result must not depend on the internal order of a set.
    const isToBeSame = this.#source.kind === KIND.set && isWhole;
    const places = yield* sortedPlaces(
      elements.length,
      (a, b) => direction * compare(a, b) || (isToBeSame ? order(elements[a]!, elements[b]!) : 0),
    );
    const { start, count } = this.#options;
    const end = count < 0 ? undefined : start + count;
    return yield* mapped(places.slice(start, end), (place) => elements[place]!);
  }
}

/** The number of elements that one step processes. */
const STEP_ELEMENTS = 500;

type ComparePlaces = (a: number, b: number) => number;

const order = (a: string | number, b: string | number): number => (a < b ? -1 : a > b ? 1 : 0);

/**
 * Compares numerically, and breaks ties by the elements themselves. A missing value counts as 0.
 */
function* comparingNumbers(
  keys: readonly Told[],
  elements: readonly string[],
): Computation<ComparePlaces> {
  const numbers = yield* mapped(keys, (text) => (text === undefined ? 0 : numberOf(text)));
  if (numbers.some(Number.isNaN)) {
    throw new CommandError("ERR One or more scores can't be converted into double");
  }
  return (a, b) => order(numbers[a]!, numbers[b]!) || order(elements[a]!, elements[b]!);
}

/**
 * Compares as strings, with missing values first. Unless the result is stored, a string ends at its
 * first NUL, as in C.
 */
function* comparingTexts(keys: readonly Told[], isWhole: boolean): Computation<ComparePlaces> {
  const texts = isWhole ? keys : yield* mapped(keys, (text) => text && textOfC(text));
  return (a, b) => {
    const one = texts[a];
    const other = texts[b];
    if (one === undefined) return other === undefined ? 0 : -1;
    return other === undefined ? 1 : order(one, other);
  };
}

const textOfC = (text: string): string => {
  const end = text.indexOf("\0");
  return end === -1 ? text : text.slice(0, end);
};

/** Longer strings are not parsed as numbers. */
const MAX_NUMBER_BYTES = 1024;

/** Parses a whole string as strtod() in C does. An empty string is 0. */
function numberOf(text: string): number {
  const known = textOfC(text);
  if (known === "") return 0;
  return known.length > MAX_NUMBER_BYTES ? Number.NaN : readDouble(known.trimStart(), false);
}
