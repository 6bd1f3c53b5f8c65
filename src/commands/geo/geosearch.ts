// GEOSEARCH key [FROMMEMBER … | FROMLONLAT …] BYRADIUS … | BYBOX … | BYPOLYGON … [options]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { searchPlaces } from "./search.ts";

export const geosearch: Command = {
  name: "geosearch",
  arity: -7,
  syntax:
    "key <<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> | BYPOLYGON num-vertices:integer longitude latitude longitude latitude longitude latitude [longitude latitude ...]> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
  flags: ["readonly"],
  keys: ONE_KEY,
  group: "geo",
  since: "6.2.0",
  complexity:
    "O(N+log(M)), N being the members in the cells of the grid around the area and M those of the sorted set",
  summary:
    "Returns the members of a geospatial index that are inside a circle, a box or a polygon.",
  ring: { format: "allTypes" },
  kernel: { file: "geo-search", isShortcut: true, outsideRing: true },
  run: (call) => searchPlaces(call, { source: 1, begins: "options" }),
};
