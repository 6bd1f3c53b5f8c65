// Parses the arguments of ZUNION, ZINTER, ZDIFF, their STORE forms, and ZINTERCARD.

import { listOf } from "../../base/list-of.ts";
import { type Call, CommandError, syntaxError } from "../../store/command.ts";
import { readCount } from "../numbered-keys.ts";
import { readInteger } from "../parse.ts";
import { requireVersion5 } from "../since-version-5.ts";
import { readDouble } from "../strtod.ts";

/** Combines two scores of the same member. */
export type Aggregate = (score: number, other: number) => number;

export interface SortedSetOptions {
  /** One weight per key. Undefined if all weights are 1. */
  weights: readonly number[] | undefined;
  aggregate: Aggregate;
  /** True for AGGREGATE COUNT, which is SUM with every score taken as 1. */
  ignoresScores: boolean;
  withScores: boolean;
  /** The LIMIT of ZINTERCARD, or 0 for no limit. */
  limit: number;
}

/** Selects the options that a command accepts. */
interface Allowed {
  readonly isDifference?: true;
  readonly hasScores?: true;
  /** True for ZINTERCARD. */
  readonly counts?: true;
}

const AGGREGATES: ReadonlyMap<string, Aggregate> = new Map<string, Aggregate>([
  // The sum of opposite infinities is 0.
  ["sum", (score, other) => (Number.isNaN(score + other) ? 0 : score + other)],
  ["min", (score, other) => chosen(score, other, other < score)],
  ["max", (score, other) => chosen(score, other, other > score)],
]);

/** Unlike Math.min(), this keeps `score` if `other` is NaN or if both are zeros. */
const chosen = (score: number, other: number, isOther: boolean): number =>
  isOther ? other : score;

/** The maximum length of a number's text. */
const MAX_NUMBER_BYTES = 1024;

/** Parses the options that follow the keys. `keys` holds the argument indexes of the keys. */
export function readOptions(
  call: Call,
  keys: readonly number[],
  { isDifference, hasScores, counts }: Allowed,
): SortedSetOptions {
  const { args } = call;
  const options: SortedSetOptions = {
    weights: undefined,
    aggregate: AGGREGATES.get("sum")!,
    ignoresScores: false,
    withScores: false,
    limit: 0,
  };
  const isWeighted = !isDifference && !counts;
  for (let i = keys.at(-1)! + 1; i < args.length; i++) {
    const word = args.word(i);
    const left = args.length - i - 1;
    if (word === "weights" && isWeighted && left >= keys.length) {
      options.weights = keys.map((_, key) => readWeight(call, i + 1 + key));
      i += keys.length;
    } else if (word === "aggregate" && isWeighted && left > 0) {
      const name = args.word(++i);
      options.ignoresScores = name === "count";
      if (options.ignoresScores) requireVersion5(call.store);
      const aggregate = AGGREGATES.get(options.ignoresScores ? "sum" : name);
      if (aggregate === undefined) throw syntaxError();
      options.aggregate = aggregate;
    } else if (word === "withscores" && hasScores) {
      options.withScores = true;
    } else if (word === "limit" && counts && left > 0) {
      options.limit = readCount(call, ++i, 0, "LIMIT can't be negative");
    } else {
      throw syntaxError();
    }
  }
  return options;
}

/** Returns the argument indexes of the keys. Argument `from` is numkeys. */
export function readKeys({ args }: Call, from: number): number[] {
  const count = Number(readInteger(args, from));
  if (count < 1) {
    const name = args.text(0).toLowerCase();
    throw new CommandError(`ERR at least 1 input key is needed for '${name}' command`);
  }
  if (count > args.length - from - 1) throw syntaxError();
  return listOf(count, (i) => from + 1 + i);
}

function readWeight({ args }: Call, index: number): number {
  const weight =
    args.size(index) > MAX_NUMBER_BYTES ? Number.NaN : readDouble(args.text(index), false);
  if (Number.isNaN(weight)) throw new CommandError("ERR weight value is not a float");
  return weight;
}
