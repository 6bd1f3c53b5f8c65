// Commands that read a key's value from a Redis server, and commands that recreate the key,
// replacing any existing value.

import type { RequestArgument } from "../../codec/request-writer.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { moduleFormatOf } from "../../store/rdb/module-values.ts";
import { typeNamed } from "../../store/types/registry.ts";
import type { ModuleElement } from "../../store/types/value-type.ts";
import { expiring, words } from "./command-words.ts";
import type { Command } from "./read-commands.ts";
import { bytesOf, itemsOf } from "./reply-values.ts";
import { commandsOfStream, streamOfInfo } from "./stream-commands.ts";

/** Approximate maximum number of items, and of bytes, per command. */
const ITEMS_AT_ONCE = 1000;
const BYTES_AT_ONCE = 64 * 1024;

/** Returns the command that reads a complete value. */
export function readingOf(type: string, key: Uint8Array): readonly RequestArgument[] {
  if (type === "string") return ["GET", key];
  if (type === "stream") return ["XINFO", "STREAM", key, "FULL", "COUNT", "0"];
  const collection = typeNamed(type)?.items;
  // Module types are copied in the server's own DUMP format.
  if (collection === undefined) return ["DUMP", key];
  const [name, ...more] = collection.read;
  return [name!, key, ...more];
}

/**
 * Returns the commands that recreate a key from the server's reply, or none if the key is gone.
 * `expiry` is in ms since the epoch, or 0 for no expiry.
 */
export function commandsOfValue(
  type: string,
  key: Uint8Array,
  value: RespValue,
  expiry: bigint,
): readonly Command[] {
  const collection = typeNamed(type)?.items;
  if (collection === undefined && type !== "stream") {
    if (value.type !== "bulk") return [];
    if (type === "string") return [words(["SET", key, value.bytes]), ...expiring(key, expiry)];
    return [words(["RESTORE", key, String(expiry), value.bytes, "REPLACE", "ABSTTL"])];
  }
  if (collection !== undefined) {
    return commandsOfItems(type, key, itemsOf(value).map(bytesOf), expiry);
  }
  return [
    words(["DEL", key]),
    ...commandsOfStream(key, streamOfInfo(value)),
    ...expiring(key, expiry),
  ];
}

/**
 * Returns the commands that recreate a list, set, sorted set or hash from its items in reply order,
 * or none if there are no items.
 */
export function commandsOfItems(
  type: string,
  key: Uint8Array,
  items: readonly Uint8Array[],
  expiry: bigint,
): readonly Command[] {
  if (items.length === 0) return [];
  const { add, perElement } = typeNamed(type)!.items!;
  return [words(["DEL", key]), ...additions(add, key, items, perElement), ...expiring(key, expiry)];
}

/** Returns the commands that recreate a value of a module type from its elements. */
export function commandsOfModule(
  kind: number,
  key: Uint8Array,
  elements: Iterable<ModuleElement>,
  expiry: bigint,
): readonly Command[] {
  const format = moduleFormatOf(kind)!;
  const added = Array.from(elements, (element) => words(format.commandOf(key, element)));
  return [words(["DEL", key]), ...added, ...expiring(key, expiry)];
}

function additions(
  name: string,
  key: Uint8Array,
  items: readonly Uint8Array[],
  step: 1 | 2,
): Command[] {
  const commands: Uint8Array[][] = [];
  let bytes = BYTES_AT_ONCE;
  for (let at = 0; at < items.length; at += step) {
    const added = items.slice(at, at + step);
    // ZRANGE returns the score after the member, and ZADD takes it before the member.
    if (name === "ZADD") added.reverse();
    if (bytes >= BYTES_AT_ONCE || commands.at(-1)!.length > ITEMS_AT_ONCE) {
      commands.push([...words([name, key])]);
      bytes = 0;
    }
    commands.at(-1)!.push(...added);
    for (const item of added) bytes += item.length;
  }
  return commands;
}
