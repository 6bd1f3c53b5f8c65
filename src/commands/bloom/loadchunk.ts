// BF.LOADCHUNK key iterator data

import { decodeHeaderChunk, FIRST_ITERATOR, restOfLayer } from "../../store/bloom/chunks.ts";
import { bytesOf, encodeHeader } from "../../store/bloom/header.ts";
import { FILTER_TYPE } from "../../store/bloom/type.ts";
import { type Call, type Command, CommandError } from "../../store/command.ts";
import { ModuleValue } from "../../store/types/module-value.ts";
import { readInteger } from "../parse.ts";
import {
  FILTER_FACTS,
  findFilter,
  requireFilter,
  requireSpace,
  settleFilter,
} from "./stored-filter.ts";

export const bfLoadchunk: Command<"OK"> = {
  ...FILTER_FACTS,
  name: "bf.loadchunk",
  arity: 4,
  syntax: "key iterator:integer data",
  flags: ["write", "denyoom"],
  complexity: "O(N), N being the size of the chunk",
  summary: "Restores a chunk of a Bloom filter that BF.SCANDUMP has returned.",
  run(call) {
    const iterator = Number(
      readInteger(call.args, 2, () => new CommandError("ERR Second argument must be numeric")),
    );
    if (iterator === FIRST_ITERATOR && findFilter(call) === undefined) loadHeader(call);
    else loadBits(call, iterator);
    call.reply.ok();
  },
};

const badData = () => new CommandError("ERR received bad data");

function loadHeader(call: Call): void {
  const header = decodeHeaderChunk(call.args.view(3));
  if (header === undefined) throw badData();
  requireSpace(call, bytesOf(header));
  new ModuleValue(call.database, call.key(1), FILTER_TYPE).set(
    new Uint8Array(0),
    encodeHeader(header),
  );
}

/** The iterator of a chunk is the position after its last byte. */
function loadBits(call: Call, iterator: number): void {
  const { args, store } = call;
  const header = requireFilter(call);
  const length = args.size(3);
  if (iterator <= 0 || iterator < length) throw badData();
  const offset = iterator - length - FIRST_ITERATOR;
  const rest = restOfLayer(header, offset);
  if (rest === 0) throw new CommandError("ERR invalid offset - no link found");
  if (length > rest) throw new CommandError("ERR invalid chunk - Too big for current filter");
  settleFilter(call, store.types.filterWrite(offset, length, args.pointer(3)));
}
