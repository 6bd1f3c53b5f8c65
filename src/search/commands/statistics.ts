// Collects the term statistics of all partitions, so that scores do not depend on key placement.

import { mergeStatistics, needsStatistics } from "../index/statistics.ts";
import type { MatchOptions, Scorer, TextStatistics } from "../index/view.ts";
import type { Query } from "../query/tree.ts";
import type { Operation, Partitions, Work } from "../source.ts";

export const STATISTICS: Operation<Query, TextStatistics> = {
  name: "statistics",
  run: (view, query) => view.statistics(query),
};

/** Returns the options with which each partition matches a query. No scorer means no scores. */
export function* matchOptions(
  partitions: Partitions,
  query: Query,
  scorer: Scorer | undefined,
): Work<MatchOptions> {
  if (scorer === undefined) return {};
  if (partitions.count === 1 || !needsStatistics(query)) return { scorer };
  return { scorer, statistics: mergeStatistics(yield* partitions.ask(STATISTICS, query)) };
}
