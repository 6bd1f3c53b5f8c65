// Parses bit offset arguments.

import { type Call, CommandError } from "../../store/command.ts";
import { MAX_INTEGER_CHARACTERS, parseDigits } from "../parse.ts";

/**
 * Parses a bit offset, which must lie within the maximum string length. With `fieldBits`, "#n"
 * means n × `fieldBits`. Throws "bit offset is not an integer or out of range".
 */
export function readBitOffset(call: Call, index: number, fieldBits?: number): number {
  const { args, store } = call;
  // Allow one extra character for the "#".
  const text = args.size(index) <= MAX_INTEGER_CHARACTERS + 1 ? args.text(index) : "";
  const counted = fieldBits !== undefined && text.startsWith("#");
  const number = parseDigits(counted ? text.slice(1) : text);
  const offset = counted ? number * fieldBits : number;
  if (offset < 0 || offset >= store.maxBulkBytes * 8) throw badOffset();
  return offset;
}

const badOffset = (): CommandError =>
  new CommandError("ERR bit offset is not an integer or out of range");
