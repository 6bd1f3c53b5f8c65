// GEOPOS key [member …]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { replyPlace } from "./coordinates.ts";
import { placeOf } from "./grid.ts";
import { scoresOfArguments } from "./member-places.ts";

export const geopos: Command = {
  name: "geopos",
  arity: -2,
  syntax: "key [member [member ...]]",
  flags: ["readonly"],
  keys: ONE_KEY,
  dynomite: { takes: [3, 3] },
  group: "geo",
  since: "3.2.0",
  complexity: "O(N), N being the number of members asked for",
  summary: "Returns the coordinates (longitude, latitude) of members of a geospatial index.",
  ring: { format: "allTypes" },
  kernel: { file: "geo", isShortcut: true, outsideRing: true },
  run(call) {
    const { reply } = call;
    const scores = scoresOfArguments(call, 2);
    reply.array(scores.length);
    for (const score of scores) {
      if (score === undefined) reply.nullArray();
      else replyPlace(reply, placeOf(score));
    }
  },
};
