// Writes the key specifications of COMMAND INFO, which say where a command's keys are and how it
// accesses them.

import type { RespWriter } from "../../../codec/resp-writer.ts";
import type { CommandRow } from "../../../engine/command-table.ts";
import { keyFlagsOf } from "../../../engine/permissions/key-flags.ts";
import { toldFlags } from "../../../store/command.ts";

/** Keys with the same flags. A negative `last` counts from the end of the arguments. */
interface SimilarKeys {
  readonly first: number;
  readonly last: number;
}

/** Keys without fixed positions have the type "unknown", so that clients ask COMMAND GETKEYS. */
export function writeKeySpecs(row: CommandRow, reply: RespWriter): void {
  const ranges = rangesOf(row);
  const hasMovableKeys = toldFlags(row.facts).includes("movablekeys");
  reply.set(ranges.length + Number(hasMovableKeys));
  for (const [position, { first, last }] of ranges.entries()) {
    const keys = {
      lastkey: last < 0 ? last : last - first,
      keystep: row.facts.keys.step,
      limit: 0,
    };
    writeFlags(keyFlagsOf(row, position), reply);
    writeSearch("begin_search", "index", { index: first }, reply);
    writeSearch("find_keys", "range", keys, reply);
  }
  if (!hasMovableKeys) return;
  writeFlags(keyFlagsOf(row, ranges.length), reply);
  writeSearch("begin_search", "unknown", {}, reply);
  writeSearch("find_keys", "unknown", {}, reply);
}

/** Returns a range for each leading key that has its own flags, and one for the remaining keys. */
function rangesOf({ facts: { keys, keyFlags } }: CommandRow): SimilarKeys[] {
  if (keys.first === 0) return [];
  const ranges: SimilarKeys[] = [];
  let { first } = keys;
  for (; ranges.length + 1 < (keyFlags?.length ?? 0) && first !== keys.last; first += keys.step) {
    ranges.push({ first, last: first });
  }
  return [...ranges, { first, last: keys.last }];
}

/** Begins a specification, whose other two fields are searches. */
function writeFlags(flags: readonly string[], reply: RespWriter): void {
  reply.map(3);
  reply.bulk("flags");
  reply.set(flags.length);
  for (const flag of flags) reply.simple(flag);
}

function writeSearch(
  name: string,
  type: string,
  spec: Readonly<Record<string, number>>,
  reply: RespWriter,
): void {
  const fields = Object.entries(spec);
  reply.bulk(name);
  reply.map(2);
  reply.bulk("type");
  reply.bulk(type);
  reply.bulk("spec");
  reply.map(fields.length);
  for (const [field, value] of fields) {
    reply.bulk(field);
    reply.integer(value);
  }
}
