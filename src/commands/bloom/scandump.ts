// BF.SCANDUMP key iterator

import {
  encodeHeaderChunk,
  FIRST_ITERATOR,
  MAX_CHUNK_BYTES,
  restOfLayer,
} from "../../store/bloom/chunks.ts";
import { type Command, CommandError } from "../../store/command.ts";
import { readInteger } from "../parse.ts";
import { FILTER_FACTS, requireFilter } from "./stored-filter.ts";

const WALK_AREA_BYTES = 65536;

export const bfScandump: Command = {
  ...FILTER_FACTS,
  name: "bf.scandump",
  arity: 3,
  syntax: "key iterator:integer",
  flags: ["readonly", "fast"],
  complexity: "O(N), N being the size of the chunk",
  summary: "Returns the next chunk of a Bloom filter, for BF.LOADCHUNK.",
  run(call) {
    const { args, reply, store } = call;
    const header = requireFilter(call);
    const iterator = Number(
      readInteger(args, 2, () => new CommandError("Second argument must be numeric")),
    );
    if (iterator === 0) {
      reply.array(2);
      reply.integer(FIRST_ITERATOR);
      reply.bulk(encodeHeaderChunk(header));
      return;
    }
    const offset = iterator - FIRST_ITERATOR;
    const length = Math.min(restOfLayer(header, offset), MAX_CHUNK_BYTES);
    const chunk = new Uint8Array(length);
    for (let done = 0; done < length; done += WALK_AREA_BYTES) {
      const count = Math.min(WALK_AREA_BYTES, length - done);
      store.types.filterRead(offset + done, count, store.walkArea);
      chunk.set(store.memory.bytes.subarray(store.walkArea, store.walkArea + count), done);
    }
    reply.array(2);
    reply.integer(length === 0 ? 0 : iterator + length);
    reply.bulk(chunk);
  },
};
