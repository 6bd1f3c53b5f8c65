// GEORADIUS key longitude latitude radius unit [options]

import { withTarget } from "../../base/find-keys.ts";
import { type Command, ONE_KEY } from "../../store/command.ts";
import { searchPlaces } from "./search.ts";

export const georadius: Command = {
  name: "georadius",
  arity: -6,
  syntax:
    "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | DESC] [STORE key] [STOREDIST key]",
  flags: ["write", "denyoom", "movablekeys"],
  keys: ONE_KEY,
  findKeys: withTarget(6),
  keyFlags: [
    ["RO", "access"],
    ["OW", "update"],
  ],
  withoutStore: "georadius_ro",
  dynomite: {
    takes: true,
    unreadableWith: ["withcoord", "withdist", "withhash"],
    isPassedOn: true,
  },
  group: "geo",
  since: "3.2.0",
  complexity:
    "O(N+log(M)), N being the members in the cells of the grid around the area and M those of the sorted set",
  summary: "Returns or stores the members of a geospatial index within a radius of a point.",
  ring: { format: "allTypes" },
  kernel: { file: "geo-search", isShortcut: true, outsideRing: true },
  run: (call) => searchPlaces(call, { source: 1, begins: "place", stores: "option" }),
};
