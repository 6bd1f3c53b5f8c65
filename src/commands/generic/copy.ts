// COPY source destination [DB index] [REPLACE]

import type { ArgumentReader } from "../../store/arguments.ts";
import { type Call, type Command, CommandError, syntaxError } from "../../store/command.ts";
import type { Database } from "../../store/database.ts";
import { Elements } from "../../store/elements.ts";
import { ONE_DATABASE } from "../../store/other-engines.ts";
import { isLongFilterCopy, startFilterCopy } from "../bloom/filter-copy.ts";
import { readInteger } from "../parse.ts";
import { copyValue } from "./copy-value.ts";
import { FEW_COPIED, LongCopy } from "./long-copy.ts";
import { isSameKey } from "./rename.ts";

export const copy: Command<"integer"> = {
  name: "copy",
  arity: -3,
  syntax: "source destination [DB destination-db] [REPLACE]",
  flags: ["write", "denyoom"],
  keys: { first: 1, last: 2, step: 1 },
  keyFlags: [
    ["RO", "access"],
    ["OW", "update"],
  ],
  redisServer: { notInRing: { ...ONE_DATABASE, option: "db" } },
  notReplayable: (word) => {
    let at = 3;
    while (word(at) === "replace") at++;
    return word(at) === "db" ? "a page has only one database" : undefined;
  },
  group: "generic",
  since: "6.2.0",
  complexity: "O(N), N being the length of a string or the number of elements",
  summary: "Copies a value to another key, optionally in another database.",
  run(call) {
    const { database, reply, store } = call;
    const { target, replace } = readOptions(call);
    if (target === database && isSameKey(call)) {
      throw new CommandError("ERR source and destination objects are the same");
    }
    const source = new Elements(store, database.index, call.key(1));
    const isFilter = isLongFilterCopy(source);
    const isLong = isFilter || source.size > FEW_COPIED;
    if (isLong && (replace || target.peek(call.key(2)) === 0)) {
      // Count the copy as an access.
      database.find(call.key(1));
      if (isFilter && startFilterCopy(call, target, replace)) return;
      call.goOn(new LongCopy(call, target, replace));
      return;
    }
    reply.integer(copyValue(call, target, replace) ? 1 : 0);
  },
};

function readOptions(call: Call): { target: Database; replace: boolean } {
  const { args, store } = call;
  let target = call.database;
  let replace = false;
  for (let i = 3; i < args.length; i++) {
    const word = args.word(i);
    if (word === "replace") {
      replace = true;
    } else if (word === "db" && i + 1 < args.length) {
      target = databaseAt(store.databases, args, ++i);
    } else {
      throw syntaxError();
    }
  }
  return { target, replace };
}

/** Returns the database whose number is in an argument. Throws CommandError. */
export function databaseAt(
  databases: readonly Database[],
  args: ArgumentReader,
  argument: number,
): Database {
  const index = readInteger(args, argument);
  if (BigInt.asIntN(32, index) !== index) {
    throw new CommandError(
      "ERR value is out of range, value must between -2147483648 and 2147483647",
    );
  }
  const database = databases[Number(index)];
  if (database === undefined) throw new CommandError("ERR DB index is out of range");
  return database;
}
