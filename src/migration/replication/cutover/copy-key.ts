// Copies one key, or some fields, from the paused source to the target, with ordinary commands. It
// uses the connections of the comparison, so it works however the first copy was made.

import { joinMigration } from "../../../backup/migration-marker.ts";
import { dividedCommandsOf } from "../../../backup/rdb/long-values.ts";
import { MemoryFile } from "../../../backup/rdb/memory-file.ts";
import { stringOf } from "../../../codec/resp-value.ts";
import { expiring, weightOf, words } from "../../../native-snapshot/commands/command-words.ts";
import { expiringField } from "../../../native-snapshot/commands/key-commands.ts";
import { type Command, nameOf } from "../../../native-snapshot/commands/read-commands.ts";
import {
  bytesOf,
  errorOf,
  integerOf,
  itemsOf,
  numberOf,
} from "../../../native-snapshot/commands/reply-values.ts";
import { openValue } from "../../../rdb/digest-value.ts";
import { openPayload } from "../../../rdb/payload.ts";
import { RdbError } from "../../../rdb/rdb-error.ts";
import { RdbInput } from "../../../rdb/rdb-input.ts";
import { readFlags, type Sides } from "../../compare/read-both.ts";
import { CompareError, type Server } from "../../compare/server.ts";
import { GONE, PAGE_FIELDS } from "./field-times.ts";

/** Shifts the expiry time in a command for the target. `name` is in lower case. */
export type Defer = (name: string, command: Command) => Command;

const PIPELINE_BYTES = 256 * 1024;
/** No hash field counts as expired: the source decides that. */
const NOW = 0;

/** Both sides must have selected the key's database. Rejects with CompareError. */
export async function copyKey(sides: Sides, key: Uint8Array, defer: Defer): Promise<void> {
  const [source, target] = await serversOf(sides, key);
  const flags = (await readFlags(sides, [key]))?.[0]?.[0];
  const read = () => (flags ? readItem(source, key, flags) : readKey(source, target, key));
  const commands = sides[0].hasDatabase ? await read() : undefined;
  await writeAll(target, commands ?? [words(["DEL", key])], defer);
}

/** Like copyKey(), for some fields of a hash. Does nothing if the source has no such hash. */
export async function copyFields(
  sides: Sides,
  key: Uint8Array,
  fields: readonly Uint8Array[],
  defer: Defer,
): Promise<void> {
  const [source, target] = await serversOf(sides, key);
  if (stringOf(await source.require("TYPE", key)) !== "hash") return;
  for (let from = 0; from < fields.length; from += PAGE_FIELDS) {
    const page = fields.slice(from, from + PAGE_FIELDS);
    const values = itemsOf(await source.require("HMGET", key, ...page));
    const times = itemsOf(
      await source.require("HPEXPIRETIME", key, "FIELDS", page.length, ...page),
    );
    const commands = page.flatMap((field, at) => {
      const time = numberOf(times[at]);
      if (time === GONE) return [words(["HDEL", key, field])];
      const set = words(["HSET", key, field, bytesOf(values[at])]);
      return time < 0 ? [set] : [set, expiringField(key, field, time)];
    });
    await writeAll(target, commands, defer);
  }
}

/** Resolves to the servers that have a key in the source and in the target. */
async function serversOf(sides: Sides, key: Uint8Array): Promise<[Server, Server]> {
  const [[source], [target]] = await Promise.all([
    sides[0].serversOf([key]),
    sides[1].serversOf([key]),
  ]);
  if (!sides[1].hasDatabase) throw new CompareError(`${target!.at} does not have its database`);
  if (target!.isRinglet) await joinMigration(target!);
  // The next read must see the writes. A node outside a ring has no levels.
  if (target!.isRinglet) await target!.ask("RINGLET", "CONSISTENCY", "WRITE", "DC_QUORUM");
  return [source!, target!];
}

async function writeAll(target: Server, commands: Iterable<Command>, defer: Defer): Promise<void> {
  let [batch, bytes] = [[] as Command[], 0];
  for (const command of commands) {
    batch.push(defer(nameOf(command), command));
    bytes += weightOf(command);
    if (bytes < PIPELINE_BYTES) continue;
    await write(target, batch);
    [batch, bytes] = [[], 0];
  }
  await write(target, batch);
}

/** Like readKey(), for a string with memcached flags. */
async function readItem(source: Server, key: Uint8Array, flags: number) {
  const value = await source.require("GET", key);
  const time = integerOf(await source.require("PEXPIRETIME", key));
  if (value.type !== "bulk" || time < -1n) return undefined;
  const set = words(["RINGLET", "SET-WITH-FLAGS", key, String(flags), value.bytes]);
  return [set, ...expiring(key, time < 0n ? 0n : time)];
}

/** Resolves to the commands that replace the key, or to undefined if the source does not have it. */
async function readKey(
  source: Server,
  target: Server,
  key: Uint8Array,
): Promise<Iterable<Command> | undefined> {
  const payload = await source.require("DUMP", key);
  const time = integerOf(await source.require("PEXPIRETIME", key));
  if (payload.type !== "bulk" || time < -1n) return undefined;
  const { body, version = 0 } = openPayload(payload.bytes) ?? {};
  const unreadable = () => new CompareError(`Ringlet cannot read its value from ${source.at}`);
  if (body === undefined) throw unreadable();
  const file = new MemoryFile("the value");
  file.append(body);
  const input = RdbInput.of(body);
  const type = input.u8();
  try {
    const value = openValue(input, type, version);
    if (value === undefined) throw unreadable();
    const head = { is: "key", database: 0, key, expiry: time < 0n ? 0n : time, type } as const;
    const part = { ...head, ...value, valueStart: 1 };
    // Redis and Valkey misread some restored entries of streams. See misread-streams.ts.
    return dividedCommandsOf(file, input, part, NOW, false, target.isRinglet);
  } catch (error) {
    throw error instanceof RdbError ? unreadable() : error;
  }
}

async function write(target: Server, commands: readonly Command[]): Promise<void> {
  for (const [at, reply] of (await target.pipeline(commands)).entries()) {
    const error = errorOf(reply);
    if (error === undefined) continue;
    throw new CompareError(target.refusal(nameOf(commands[at]!).toUpperCase(), error));
  }
}
