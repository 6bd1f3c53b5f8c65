// XSETID key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]

import {
  type Call,
  type Command,
  CommandError,
  ONE_KEY,
  syntaxError,
} from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { readId, type StreamId, ZERO_ID } from "./ids.ts";
import { StreamValue } from "./stream-value.ts";

export const xsetid: Command = {
  name: "xsetid",
  arity: -3,
  syntax: "key last-id [ENTRIESADDED entries_added:integer] [MAXDELETEDID max_deleted_entry_id]",
  flags: ["write", "denyoom", "fast"],
  keys: ONE_KEY,
  group: "stream",
  since: "5.0.0",
  complexity: "O(1)",
  summary: "Sets the last ID of a stream. New entries must have a greater ID.",
  ring: { format: "allTypes" },
  run: setId,
};

function setId(call: Call): void {
  const { args, reply } = call;
  const id = readId(args, 2);
  let added: number | undefined;
  let deleted: StreamId = ZERO_ID;
  for (let i = 3; i < args.length; i += 2) {
    const word = i + 1 < args.length ? args.word(i) : "";
    if (word === "entriesadded") {
      added = Number(readInteger(args, i + 1));
      if (added < 0) throw new CommandError("ERR entries_added must be positive");
    } else if (word === "maxdeletedid") {
      deleted = readId(args, i + 1);
      if (id < deleted) throw smaller("the provided max_deleted_entry_id");
    } else {
      throw syntaxError();
    }
  }
  const stream = StreamValue.at(call, 1);
  if (stream === undefined) throw new CommandError("ERR no such key");
  const { facts } = stream;
  if (id < facts.maxDeletedId) throw smaller("current max_deleted_entry_id");
  if (id < facts.topId) throw smaller("the target stream top item");
  if (added !== undefined && added < facts.length) {
    throw new CommandError(
      "ERR The entries_added specified in XSETID is smaller than the target stream length",
    );
  }
  stream.setFacts({
    lastId: id,
    maxDeletedId: deleted === ZERO_ID ? facts.maxDeletedId : deleted,
    added: added ?? facts.added,
    nextGroup: facts.nextGroup,
  });
  stream.changed();
  reply.ok();
}

const smaller = (than: string) =>
  new CommandError(`ERR The ID specified in XSETID is smaller than ${than}`);
