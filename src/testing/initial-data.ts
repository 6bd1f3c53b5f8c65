/** Converts the `data` option, which ioredis-mock introduced, to commands. */

import { types } from "node:util";
import { RingletError } from "../base/errors.ts";
import { quotedText } from "../base/shown-text.ts";
import type { Words } from "./test-node.ts";

/**
 * Returns the commands that replace the keys in `data`. Throws RingletError BAD_ARGUMENT for a
 * value that has no Redis type. The checks avoid `instanceof`, which fails across Jest's sandbox.
 */
export function commandsFor(data: unknown, keyPrefix: string): Words[] {
  if (!isPlainObject(data)) {
    throw new RingletError("BAD_ARGUMENT", "the option data must be an object of keys and values");
  }
  return Object.entries(data).flatMap(([name, value]) => {
    const key = keyPrefix + name;
    const word = (given: unknown) => storableValue(name, given);
    const write = (command: string, words: readonly unknown[]): Words[] =>
      words.length === 0 ? [] : [[command, key, ...words.map(word)]];
    return [["DEL", key], ...writesOf(value, write)];
  });
}

type Write = (command: string, words: readonly unknown[]) => Words[];

function writesOf(value: unknown, write: Write): Words[] {
  if (Array.isArray(value)) {
    return value.every(isStreamEntry)
      ? value.flatMap(([id, fields]) => write("XADD", [id, ...fields]))
      : write("RPUSH", value);
  }
  if (types.isSet(value)) return write("SADD", [...value]);
  if (types.isMap(value)) {
    const scored = [...value].flatMap(([member, item]) => [
      isPlainObject(item) ? item.score : item,
      member,
    ]);
    return write("ZADD", scored);
  }
  if (isPlainObject(value)) return write("HSET", Object.entries(value).flat());
  return write("SET", [value]);
}

function isStreamEntry(item: unknown): item is [unknown, unknown[]] {
  return Array.isArray(item) && item.length === 2 && Array.isArray(item[1]);
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function storableValue(key: string, value: unknown): string | Uint8Array {
  if (types.isUint8Array(value)) return value;
  if (["string", "number", "bigint", "boolean"].includes(typeof value)) return String(value);
  throw new RingletError(
    "BAD_ARGUMENT",
    `the option data has a value for ${quotedText(key)} that Redis cannot store, so no key was written: use strings, numbers or Buffers, alone or in an array, Set, Map or object`,
  );
}
