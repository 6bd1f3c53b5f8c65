// GEODIST key member1 member2 [M | KM | FT | MI]

import { type Command, ONE_KEY, syntaxError } from "../../store/command.ts";
import { readUnit, replyLength } from "./coordinates.ts";
import { distance } from "./distance.ts";
import { placeOf } from "./grid.ts";
import { scoresOfArguments } from "./member-places.ts";

export const geodist: Command = {
  name: "geodist",
  arity: -4,
  syntax: "key member1 member2 [M | KM | FT | MI]",
  flags: ["readonly"],
  keys: ONE_KEY,
  dynomite: { takes: [4, 5] },
  group: "geo",
  since: "3.2.0",
  complexity: "O(log(N)), N being the number of members",
  summary: "Calculates the distance between two members of a geospatial index.",
  ring: { format: "allTypes" },
  kernel: { file: "geo", isShortcut: true, outsideRing: true, most: 5 },
  run(call) {
    const { args, reply } = call;
    const unit = args.length === 5 ? readUnit(call, 4) : 1;
    if (args.length > 5) throw syntaxError();
    const [one, other] = scoresOfArguments(call, 2, 4);
    if (one === undefined || other === undefined) reply.null();
    else replyLength(reply, distance(placeOf(one), placeOf(other)) / unit);
  },
};
