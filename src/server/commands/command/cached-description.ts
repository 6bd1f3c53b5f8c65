// Caches the encoded descriptions of commands, which many clients request whenever they connect.

import { RespWriter } from "../../../codec/resp-writer.ts";
import type { CommandRow } from "../../../engine/command-table.ts";

type Describe = (row: CommandRow, reply: RespWriter) => void;

/** Returns a function that writes what `describe` writes, which may depend only on the row. */
export function cachedDescription(describe: Describe): Describe {
  const caches: Record<2 | 3, WeakMap<CommandRow, Uint8Array>> = {
    2: new WeakMap(),
    3: new WeakMap(),
  };
  return (row, reply) => {
    const cache = caches[reply.protocol];
    if (!cache.has(row)) {
      const writer = new RespWriter();
      writer.protocol = reply.protocol;
      describe(row, writer);
      cache.set(row, writer.view().slice());
    }
    reply.raw(cache.get(row)!);
  };
}
