// Commands that read a key's value from a Redis server, and commands that recreate the key,
// replacing any existing value.

import type { RequestArgument } from "../../codec/request-writer.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { scoreText } from "../../commands/score-text.ts";
import { moduleFormatOf } from "../../rdb/module-values.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { readElements } from "../../rdb/read-value.ts";
import { typeNamed } from "../../store/types/registry.ts";
import type { ModuleElement } from "../../store/types/value-type.ts";
import { expiring, word, words } from "./command-words.ts";
import { Additions, expiringField, type IsFull, replacing, restoring } from "./key-commands.ts";
import type { Command } from "./read-commands.ts";
import { bytesOf, itemsOf } from "./reply-values.ts";
import { commandsOfStream, streamOfInfo } from "./stream-commands.ts";

/** Limits a command to about 1,000 items and 64 KiB. */
const isFull: IsFull = (wordCount, bytes) => wordCount > 1000 || bytes >= 64 * 1024;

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
 * `expiry` is in ms since the epoch, or 0 for no expiry. `expiries` is as in additionsOf().
 */
export function commandsOfValue(
  type: string,
  key: Uint8Array,
  value: RespValue,
  expiry: bigint,
  expiries?: readonly number[],
): readonly Command[] {
  const collection = typeNamed(type)?.items;
  if (collection === undefined && type !== "stream") {
    if (value.type !== "bulk") return [];
    if (type === "string") return [words(["SET", key, value.bytes]), ...expiring(key, expiry)];
    return [restoring(key, value.bytes, expiry)];
  }
  if (collection !== undefined) {
    const additions = additionsOf(type, key, itemsOf(value).map(bytesOf), expiries);
    return additions.length === 0 ? [] : replacing(key, additions, expiry);
  }
  return replacing(key, commandsOfStream(key, streamOfInfo(value)), expiry);
}

/**
 * Returns the commands that add elements to a list, set, sorted set or hash, from its items in reply
 * order. `expiries` has the expiry of each hash field, or 0. Each follows the HSET of its field.
 */
export function additionsOf(
  type: string,
  key: Uint8Array,
  items: readonly Uint8Array[],
  expiries: readonly number[] = [],
): Command[] {
  const { perElement } = typeNamed(type)!.items!;
  const additions = new Additions(type, key, isFull);
  for (let at = 0; at < items.length; at += perElement) {
    // ZRANGE returns the score after the member, and ZADD takes it before the member.
    if (type === "zset") additions.add(items[at + 1]!, items[at]);
    else additions.add(items[at]!, perElement === 2 ? items[at + 1] : undefined);
  }
  if (!expiries.some((expiry) => expiry !== 0)) return additions.commands;
  const commands: Command[] = [];
  let index = 0;
  for (const command of additions.commands) {
    commands.push(command);
    for (let at = 2; at < command.length; at += 2) {
      const expiry = expiries[index++]!;
      if (expiry !== 0) commands.push(expiringField(key, command[at]!, expiry));
    }
  }
  return commands;
}

/** Yields the same commands in batches, from the DUMP of a list, set, sorted set or hash. */
export function* commandsOfDump(
  type: string,
  key: Uint8Array,
  body: Uint8Array,
  expiry: bigint,
): Generator<readonly Command[], void, void> {
  const input = RdbInput.of(body.subarray(1));
  yield [words(["DEL", key])];
  for (const { items, scores, expiries } of readElements(input, body[0]!)) {
    const all = scores ? items.flatMap((name, at) => [name, word(scoreText(scores[at]!))]) : items;
    yield additionsOf(type, key, all, expiries);
  }
  yield expiring(key, expiry);
}

/** Yields the commands that recreate a value of a module type from its elements. */
export function* commandsOfModule(
  kind: number,
  key: Uint8Array,
  elements: Iterable<ModuleElement>,
  expiry: bigint,
): Generator<Command, void, void> {
  yield words(["DEL", key]);
  for (const command of moduleFormatOf(kind)!.commandsOf(key, elements)) yield words(command);
  yield* expiring(key, expiry);
}
