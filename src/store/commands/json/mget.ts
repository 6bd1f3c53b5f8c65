// JSON.MGET key [key ...] path

import { jsonAt } from "../../json/stored.ts";
import { ALL_BUT_LAST, type Command } from "../command.ts";
import { JSON_READ, readPath } from "./family.ts";
import { selectText } from "./get.ts";

export const jsonMget: Command = {
  ...JSON_READ,
  name: "json.mget",
  arity: -3,
  syntax: "key [key ...] path",
  keys: ALL_BUT_LAST,
  ring: { ...JSON_READ.ring, merge: "items" },
  complexity: "O(N), N being the total size of the documents",
  summary: "Returns the values at a path in multiple JSON documents.",
  run(call) {
    const { args, database, reply } = call;
    const path = readPath(args, args.length - 1);
    reply.array(args.length - 2);
    for (let i = 1; i < args.length - 1; i++) {
      const text = jsonAt(database, database.find(call.key(i)));
      const json = text && selectText(text, path, reply);
      if (json === undefined) reply.null();
      else reply.bulk(json);
    }
  },
};
