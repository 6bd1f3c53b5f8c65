// Forms of ZUNIONSTORE and ZINTERSTORE that Redis 8 has added, for the staging node only. Servers
// log these commands as they are, not their results.

import type { Command } from "../../../../store/commands/command.ts";
import {
  intersection,
  type SortedSetOperation,
  storingOf,
  union,
} from "../../../../store/commands/sorted-set/operations.ts";
import { zunionstore } from "../../../../store/commands/sorted-set/zunionstore.ts";
import type { Source } from "../../../../store/commands/sources.ts";

/** AGGREGATE COUNT is SUM with every score taken as 1. See rewrite.ts for the names. */
function counting(name: string, operation: SortedSetOperation): Command {
  const run = storingOf((sources, sum) =>
    operation(
      sources.map(({ source, weight }) => ({ source: withScoresOfOne(source), weight })),
      sum,
    ),
  );
  return { ...zunionstore, name, run };
}

function withScoresOfOne(source: Source): Source {
  const open = () => {
    const elements = source.open();
    return {
      members: (rank: number, count: number) =>
        elements.names(rank, Math.min(count, source.size - rank)).map((name) => [name, 1]),
      scores: (names: readonly string[]) =>
        elements.scores(names).map((score) => (score === undefined ? undefined : 1)),
    };
  };
  // Unions and intersections use only these two methods.
  return { ...source, open: open as unknown as Source["open"] };
}

export const newerStoreCommands: readonly Command[] = [
  counting("zunionstore-count", union),
  counting("zinterstore-count", intersection),
];
