// GEOSEARCHSTORE destination source <the arguments of GEOSEARCH after its key> [STOREDIST]

import type { Command } from "../../store/command.ts";
import { searchPlaces } from "./search.ts";

export const geosearchstore: Command = {
  name: "geosearchstore",
  arity: -8,
  syntax:
    "destination source <<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX width height <M | KM | FT | MI>> | BYPOLYGON num-vertices:integer longitude latitude longitude latitude longitude latitude [longitude latitude ...]> [ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
  flags: ["write", "denyoom"],
  keys: { first: 1, last: 2, step: 1 },
  keyFlags: [
    ["OW", "update"],
    ["RO", "access"],
  ],
  group: "geo",
  since: "6.2.0",
  complexity:
    "O(N+log(M)), N being the members in the cells of the grid around the area and M those of the sorted set",
  summary: "Stores the members of a geospatial index that are inside a circle, a box or a polygon.",
  ring: { format: "allTypes" },
  kernel: { file: "geo-search", isShortcut: true, outsideRing: true },
  run: (call) => searchPlaces(call, { source: 2, begins: "options", stores: "always" }),
};
