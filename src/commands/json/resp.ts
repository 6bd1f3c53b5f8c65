// JSON.RESP key [path]

import type { Command } from "../../store/command.ts";
import { type JsonValue, valueAt } from "../../store/json/compare.ts";
import type { WorkBudget } from "../../store/json/limits.ts";
import { Children, countChildren, sourceOf, stringBytes, typeOf } from "../../store/json/text.ts";
import type { Reply } from "../../store/reply.ts";
import { replyNumber } from "./arithmetic.ts";
import { JSON_READ, readLastPath } from "./family.ts";
import { inspect } from "./matches.ts";

export const jsonResp: Command = {
  ...JSON_READ,
  name: "json.resp",
  arity: -2,
  syntax: "key [path]",
  summary: "Returns the values at a path as nested RESP arrays.",
  run(call) {
    const { args, reply } = call;
    inspect(call, readLastPath(args), {
      repliesValues: true,
      withoutKey: () => reply.null(),
      each: (value, budget) => replyValue(reply, value, budget),
    });
  },
};

function replyValue(reply: Reply, value: JsonValue, budget: WorkBudget): void {
  const { text } = value;
  const type = typeOf(text, value);
  budget.spend(1, value.end - value.start);
  if (type === "null") reply.null();
  else if (type === "boolean") reply.simple(sourceOf(text, value));
  else if (type === "string") reply.bulk(stringBytes(text, value));
  else if (type === "integer" || type === "number") replyNumber(reply, value);
  else {
    const isObject = type === "object";
    reply.array(1 + countChildren(text, value.start) * (isObject ? 2 : 1));
    reply.simple(isObject ? "{" : "[");
    for (const child = new Children(text, value.start); child.next();) {
      if (isObject) reply.bulk(stringBytes(text, child.name));
      replyValue(reply, valueAt(text, child), budget);
    }
  }
}
