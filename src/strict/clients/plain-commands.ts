/** Describes the commands that can skip dispatch, for the RequestScanner. */

import type { Command, KeyRange } from "../../store/command.ts";
import { LUA_COMMANDS } from "../scripts/lua-commands.ts";

export interface PlainCommand {
  /** The name in lower case. That of a subcommand includes its parent: "xinfo|groups". */
  readonly name: string;
  readonly writes: boolean;
  /** Whether the command changes data only with the option STORE or STOREDIST. */
  readonly needsStoreOption?: boolean | undefined;
  /** False if the command never adds data. */
  readonly grows?: boolean | undefined;
  /** See Proposal.readsClock. */
  readonly readsClock: boolean;
  readonly runsLua: boolean;
  /** Returns false while the log version lacks the command, so that the dispatcher refuses it. */
  readonly isEnabled?: (() => boolean) | undefined;
  /**
   * The positions of the keys. "script" stands for those of EVAL. If omitted, a shard leaves the
   * command to the dispatcher.
   */
  readonly keys?: KeyRange | "script" | undefined;
  /** See CommandFacts.arity. If omitted, a transaction with the command is left to the dispatcher. */
  readonly arity?: number | undefined;
  /** Whether the command blocks if it finds no data: always, or only with the option BLOCK. */
  readonly blocks?: "always" | "option" | undefined;
  /** If set, only these subcommands skip dispatch. */
  readonly subcommands?: readonly PlainCommand[] | undefined;
  /** See RequestScanner.tally(). */
  readonly calls: { total: number };
  readonly facts: Command;
}

export interface PlainCommandParts {
  readonly machine: { readonly logVersion: number };
  readonly counters: { counterFor(fullName: string): { total: number } };
}

export function plainCommandOf(
  facts: Command,
  parts: PlainCommandParts,
  name = facts.name,
): PlainCommand {
  const { flags, logVersion } = facts;
  return {
    name,
    writes: flags.includes("write") || facts.changesValue === true,
    needsStoreOption: facts.withoutStore !== undefined,
    grows: flags.includes("denyoom") || LUA_COMMANDS.has(name),
    readsClock: facts.readsClock === true,
    runsLua: LUA_COMMANDS.has(name),
    isEnabled: logVersion === undefined ? undefined : () => parts.machine.logVersion >= logVersion,
    keys: scannedKeysOf(facts),
    arity: flags.includes("no_multi") ? undefined : facts.arity,
    blocks: blockingOf(facts),
    // A subcommand without keys, such as MEMORY STATS, may concern other members too.
    subcommands: facts.subcommands
      ?.filter(({ keys }) => keys.first !== 0)
      .map((subcommand) => plainCommandOf(subcommand, parts, `${name}|${subcommand.name}`)),
    calls: parts.counters.counterFor(name),
    facts,
  };
}

/** See PlainCommand.keys. SORT_RO is left out, because its patterns may name further keys. */
function scannedKeysOf({ name, keys, findKeys }: Command): PlainCommand["keys"] {
  if (LUA_COMMANDS.has(name)) return "script";
  return findKeys === undefined && keys.first !== 0 && name !== "sort_ro" ? keys : undefined;
}

function blockingOf({ flags, group }: Command): PlainCommand["blocks"] {
  if (!flags.includes("blocking")) return undefined;
  return group === "stream" ? "option" : "always";
}
