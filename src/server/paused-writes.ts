/** Decides which commands wait during CLIENT PAUSE WRITE, by the rules of Redis. */
import { latin1 } from "../base/latin1.ts";
import type { CommandRow, CommandTable } from "../engine/command-table.ts";
import type { Keyspaces } from "../engine/keyspace.ts";
import { readScriptHead } from "../scripts/script-code.ts";
import type { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError, runsScripts } from "../store/command.ts";
import type { ClientState } from "./client-state.ts";

/** Where commands, scripts and functions are looked up. */
export interface PausedNode {
  readonly table: CommandTable;
  readonly keyspaces: Keyspaces<ClientState>;
}

/** Commands without the `write` flag that Redis sends to its replicas, and therefore pauses. */
const REPLICATED: ReadonlySet<string> = new Set(["publish", "spublish", "pfcount"]);

/** Returns true if a command may write. EXEC may write if one of the queued commands may. */
export function waitsInWritePause(
  node: PausedNode,
  { database, transaction }: ClientState,
  row: CommandRow,
  args: Arguments,
): boolean {
  if (row.fullName === "ringlet|collection") return args.word(2) === "propose";
  const scripts = node.keyspaces.of(database).store?.scripts as Scripts | undefined;
  if (row.fullName !== "exec" || transaction === undefined) {
    return mayWrite(row, () => args.view(1), scripts);
  }
  return transaction.names.some((name, index) =>
    mayWrite(node.table.get(name)!, () => transaction.commands[index]![1]!, scripts),
  );
}

function mayWrite(
  { fullName, write, facts }: CommandRow,
  firstArgument: () => Uint8Array,
  scripts: Scripts | undefined,
): boolean {
  if (!write) return REPLICATED.has(fullName);
  return !runsScripts(facts) || !declaresNoWrites(fullName, firstArgument(), scripts);
}

/** Returns true if the script or function that EVAL, EVALSHA or FCALL names has `no-writes`. */
function declaresNoWrites(
  command: string,
  argument: Uint8Array,
  scripts: Scripts | undefined,
): boolean {
  try {
    if (command === "fcall")
      return scripts?.libraries.find(latin1(argument)).flags.noWrites === true;
    const code = command === "eval" ? argument : scripts?.show(latin1(argument).toLowerCase());
    return code !== undefined && readScriptHead(code).flags?.noWrites === true;
  } catch (error) {
    // An unknown function or an invalid first line is reported when the pause is over.
    if (error instanceof CommandError) return false;
    throw error;
  }
}
