// Forms of ZUNIONSTORE, ZINTERSTORE and GEOSEARCHSTORE that Redis 8 or Valkey 9 have added,
// for the staging node only. Servers log these commands as they are, not their results.

import { type Call, type Command, CommandError } from "../../../../store/commands/command.ts";
import { readPlace } from "../../../../store/commands/geo/coordinates.ts";
import { geosearchstore } from "../../../../store/commands/geo/geosearchstore.ts";
import { type Place, placeOf } from "../../../../store/commands/geo/grid.ts";
import { readInteger } from "../../../../store/commands/parse.ts";
import {
  intersection,
  makeSorted,
  type SortedSetOperation,
  storingOf,
  union,
} from "../../../../store/commands/sorted-set/operations.ts";
import { zunionstore } from "../../../../store/commands/sorted-set/zunionstore.ts";
import { combine, type Source } from "../../../../store/commands/sources.ts";
import { writing } from "../../../../store/commands/store-result.ts";
import type { Member } from "../../../../store/elements.ts";
import { KIND } from "../../../../store/kernel/kernel-types.ts";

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

/** Members that are tested against a polygon in one step. */
const STEP_MEMBERS = 500;

/**
 * GEOSEARCHSTORE destination source BYPOLYGON num-vertices longitude latitude [...] [ASC | DESC]
 */
function runGeosearchstore(call: Call): void {
  const { args, store } = call;
  if (args.word(3) !== "bypolygon") {
    geosearchstore.run(call);
    return;
  }
  const count = Number(readInteger(args, 4));
  const end = 5 + 2 * count;
  const isSorted = args.length === end + 1 && /^(asc|desc)$/.test(args.word(end));
  if (args.length !== end && !isSorted) {
    throw new CommandError("ERR BYPOLYGON with COUNT or STOREDIST is not supported");
  }
  const vertices = Array.from({ length: count }, (_, index) => readPlace(call, 5 + 2 * index));
  function* inside(source: Source): Generator<Member[]> {
    for (let rank = 0; rank < source.size; rank += STEP_MEMBERS) {
      const members = source.open().members(rank, STEP_MEMBERS);
      yield members.filter(([, score]) => isInside(placeOf(score), vertices));
    }
  }
  combine(call, [2], [KIND.zset], () => ({
    compute: ([source]) => makeSorted(store, inside(source!)),
    ...writing(call, 1),
  }));
}

/** A place is inside a polygon if a ray from it to the east crosses an odd number of edges. */
function isInside({ longitude, latitude }: Place, vertices: readonly Place[]): boolean {
  const crossed = vertices.filter((from, index) => {
    const to = vertices.at(index - 1)!;
    if (from.latitude > latitude === to.latitude > latitude) return false;
    const east = (to.longitude - from.longitude) * (latitude - from.latitude);
    return longitude < from.longitude + east / (to.latitude - from.latitude);
  });
  return crossed.length % 2 === 1;
}

/** A command here replaces the node's command of the same name. */
export const newerStoreCommands: readonly Command[] = [
  { ...geosearchstore, run: runGeosearchstore },
  counting("zunionstore-count", union),
  counting("zinterstore-count", intersection),
];
