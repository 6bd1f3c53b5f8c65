// Looks up the members of a geospatial index that a command names.

import { listOf } from "../../base/list-of.ts";
import type { Call } from "../../store/command.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { openElements } from "../hash-value.ts";

/**
 * Returns the scores of the members in the arguments from `first` (inclusive) to `end` (exclusive),
 * with undefined for each missing member.
 */
export function scoresOfArguments(
  call: Call,
  first: number,
  end = call.args.length,
): (number | undefined)[] {
  const { args, database, store } = call;
  database.find(call.key(1));
  const places = openElements(store, database, call.key(1), KIND.zset);
  return places.scores(listOf(end - first, (i) => args.text(first + i)));
}
