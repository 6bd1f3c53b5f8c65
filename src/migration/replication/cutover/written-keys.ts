// Finds the keys and databases that a command of the replication stream changes.

import { keyword } from "../../../backup/aof/rewrite.ts";
import type { Command } from "../../../native-snapshot/commands/read-commands.ts";
import { nodeCommands } from "../../../runtime/node/all-commands.ts";
import { keyIndexes } from "../../../store/key-indexes.ts";

export interface WriteListener {
  /** Without a command, the whole value may have changed. `name` is in lower case. */
  noteKey(database: number, key: Uint8Array, name?: string, command?: Command): void;
  /** Without a database, any key may have changed. */
  noteDatabase(database?: number): void;
}

const ROWS: ReadonlyMap<string, (typeof nodeCommands.keyspace)[number]> = new Map(
  nodeCommands.keyspace.map((row) => [row.name, row]),
);

const WITHOUT_KEYS: ReadonlySet<string> = new Set(["select", "publish", "spublish"]);

/** `name` is in lower case. */
export function noteWrite(
  listener: WriteListener,
  database: number,
  name: string,
  command: Command,
): void {
  if (WITHOUT_KEYS.has(name)) return;
  const numberAt = (at: number) => Number(keyword(command, at));
  if (name === "flushall") listener.noteDatabase();
  else if (name === "flushdb") listener.noteDatabase(database);
  else if (name === "swapdb") for (const at of [1, 2]) listener.noteDatabase(numberAt(at));
  else if (name === "move") listener.noteKey(numberAt(2), command[1]!);
  else if (name === "copy") {
    const option = command.findLastIndex((_, at) => at > 2 && keyword(command, at) === "db");
    if (option > 0) listener.noteKey(numberAt(option + 1), command[2]!);
  }
  const row = ROWS.get(name);
  // A command that only the source has is translated into commands on its first argument.
  const positions =
    row === undefined ? [1] : (row.subcommands ?? [row]).flatMap((one) => keyIndexes(one, command));
  for (const key of positions.flatMap((at) => command[at] ?? []))
    listener.noteKey(database, key, name, command);
}
