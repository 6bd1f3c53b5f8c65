// The command table of a ring with Redis or Valkey backends. It combines the definitions of the
// embedded store's commands with those of the commands that only backends implement.

import { keywordOf } from "../../../base/latin1.ts";
import { commands } from "../../../commands/commands.ts";
import { serverOnlyCommands } from "../../../commands/server-only/index.ts";
import type { ServerCommand } from "../../../commands/server-only/server-command.ts";
import type { Command } from "../../../store/command.ts";
import { keyIndexes } from "../../../store/key-indexes.ts";
import type { CommandTable, KeyspaceCommand } from "../../commands/local-commands.ts";

export class ServerCommands implements CommandTable {
  readonly #byName = new Map<string, KeyspaceCommand>();

  constructor() {
    for (const command of commands) {
      const { subcommands } = command;
      this.#add(subcommands === undefined ? command : withKeysOf(command, subcommands));
    }
    for (const command of serverOnlyCommands) this.#add(command);
  }

  find(args: readonly Uint8Array[]): KeyspaceCommand | undefined {
    const [name] = args;
    if (name === undefined) return undefined;
    const found = this.#byName.get(keywordOf(name));
    if (found === undefined) return undefined;
    const { withoutStore, redisServer: { notInRing } = {} } = found.command;
    const options = args.slice(found.command.keys.last + 1);
    if (notInRing !== undefined && options.some((one) => keywordOf(one) === notInRing.option))
      return undefined;
    if (withoutStore === undefined || keyIndexes(found.command, args).length > 1) return found;
    return this.#byName.get(withoutStore);
  }

  get(name: string): KeyspaceCommand | undefined {
    return this.#byName.get(name);
  }

  #add(command: ServerCommand): void {
    const { name, flags, changesValue, redisServer: { notInRing, way } = {} } = command;
    if (way === "stream" || (notInRing !== undefined && notInRing.option === undefined)) return;
    const writes = changesValue === true || flags.includes("write");
    this.#byName.set(name, { command, name, writes, reads: !writes });
  }
}

/**
 * Adapts a command with subcommands for use with a backend. The backend may have subcommands that
 * the embedded store lacks, and these are treated as having no keys.
 */
function withKeysOf(command: Command, subcommands: readonly Command[]): ServerCommand {
  const writes = subcommands.some(({ flags }) => flags.includes("write"));
  return {
    ...command,
    flags: writes ? ["write"] : command.flags,
    findKeys: ([, word = "", ...rest]) => {
      const sub = subcommands.find(({ name }) => name === word.toLowerCase());
      return sub?.keys.first === 2 && rest.length > 0 ? [2] : [];
    },
  };
}
