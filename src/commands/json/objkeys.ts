// JSON.OBJKEYS key [path]

import type { Command } from "../../store/command.ts";
import { Children, countChildren, stringBytes } from "../../store/json/text.ts";
import { JSON_READ, readLastPath } from "./family.ts";
import { inspect } from "./matches.ts";

export const jsonObjkeys: Command = {
  ...JSON_READ,
  name: "json.objkeys",
  arity: -2,
  syntax: "key [path]",
  summary: "Returns the member names of the objects at a path.",
  run(call) {
    const { args, reply } = call;
    inspect(call, readLastPath(args), {
      type: "object",
      repliesValues: true,
      withoutMatch: () => reply.null(),
      each({ text, start }) {
        reply.array(countChildren(text, start));
        for (const member = new Children(text, start); member.next();) {
          reply.bulk(stringBytes(text, member.name));
        }
      },
    });
  },
};
