// GEORADIUS_RO key longitude latitude radius unit [options]

import { type Command, ONE_KEY } from "../../store/command.ts";
import { searchPlaces } from "./search.ts";

export const georadiusRo: Command = {
  name: "georadius_ro",
  arity: -6,
  syntax:
    "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC]",
  flags: ["readonly"],
  keys: ONE_KEY,
  group: "geo",
  since: "3.2.10",
  complexity:
    "O(N+log(M)), N being the members in the cells of the grid around the area and M those of the sorted set",
  summary: "Returns the members of a geospatial index within a radius of a point.",
  ring: { format: "allTypes" },
  kernel: { file: "geo-search", isShortcut: true, outsideRing: true },
  run: (call) => searchPlaces(call, { source: 1, begins: "place" }),
};
