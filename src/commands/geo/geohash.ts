// GEOHASH key [member …]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { geohashOf, placeOf } from "./grid.ts";
import { scoresOfArguments } from "./member-places.ts";

export const geohash: Command = {
  name: "geohash",
  arity: -2,
  syntax: "key [member [member ...]]",
  flags: ["readonly"],
  keys: ONE_KEY,
  dynomite: { takes: [3, Number.POSITIVE_INFINITY] },
  group: "geo",
  since: "3.2.0",
  complexity: "O(log(N)) for each member, N being the number of members",
  summary: "Returns the positions of members of a geospatial index as geohash strings.",
  ring: { format: "allTypes" },
  kernel: { file: "geo", isShortcut: true, outsideRing: true },
  run(call) {
    const { reply } = call;
    const scores = scoresOfArguments(call, 2);
    reply.array(scores.length);
    for (const score of scores) {
      if (score === undefined) reply.null();
      else reply.bulk(geohashOf(placeOf(score)));
    }
  },
};
