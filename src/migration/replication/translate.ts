// Translates a write in the replication stream into commands that any node runs.

import { rewrite } from "../../backup/aof/rewrite.ts";
import { indexChangeOf } from "../../backup/aof/search-commands.ts";
import { commandsOf } from "../../backup/rdb/commands-of.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Command } from "../../native-snapshot/commands/read-commands.ts";
import { openPayload } from "../../rdb/payload.ts";
import { RdbInput } from "../../rdb/rdb-input.ts";
import { TYPE } from "../../rdb/value-types.ts";

const WITH_EXPIRING_FIELDS: ReadonlySet<number | undefined> = new Set([
  TYPE.hashExpiring,
  TYPE.hashExpiringOfRedis,
  TYPE.hashListpackExpiring,
]);

/** Returns the commands that have the effect of `command`. `name` is in lower case. */
export function translate(name: string, command: Command): readonly Command[] {
  const change = name.includes("ft.") ? indexChangeOf(name, command) : undefined;
  if (change !== undefined) return [change.command];
  if (name.startsWith("restore") && WITH_EXPIRING_FIELDS.has(command[3]?.[0])) {
    return restoredHash(command);
  }
  return rewrite(name, command);
}

/** Unpacks RESTORE of a hash, so that the expiry times of its fields become arguments. */
function restoredHash(command: Command): readonly Command[] {
  const body = openPayload(command[3]!)?.body;
  if (body === undefined) return [command];
  const input = RdbInput.of(body);
  const key = { key: command[1]!, expiry: BigInt(latin1(command[2]!)), type: input.u8() };
  const file = { read: (at: number, length: number) => body.subarray(at, at + length) };
  return [...commandsOf(file, input, { is: "key", kind: "hash", database: 0, ...key }, 0)];
}
