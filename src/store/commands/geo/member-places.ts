// The members of a geo index that a command names.

import { KIND } from "../../kernel/kernel-types.ts";
import type { Call } from "../command.ts";
import { openElements } from "../hash-value.ts";

/**
 * The scores of the members that the arguments from `first` on, and before `end`, name; undefined
 * for each that is missing.
 */
export function scoresOfArguments(
  call: Call,
  first: number,
  end = call.args.length,
): (number | undefined)[] {
  const { args, database, store } = call;
  database.find(call.key(1));
  const places = openElements(store, database, call.key(1), KIND.zset);
  return places.scores(Array.from({ length: end - first }, (_, i) => args.text(first + i)));
}
