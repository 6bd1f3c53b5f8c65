// The commands that a node does not begin with: all come with the first of them that a client sends.

import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/commands/command.ts";
import type { CommanderWithout, CommandSet, CommandsToCome } from "./command-set.ts";

/** For a `CommandSet` that lacks commands: `loadAll` resolves to one that has all. */
export const lateCommands =
  (loadAll: () => Promise<CommandSet>) =>
  (commander: CommanderWithout): CommandsToCome =>
    new LateCommands(commander, loadAll);

class LateCommands implements CommandsToCome {
  readonly #commander: CommanderWithout;
  /** Undefined: all are there, or cannot be. */
  #loadAll: (() => Promise<CommandSet>) | undefined;
  #loading: Promise<void> | undefined;

  constructor(commander: CommanderWithout, loadAll: () => Promise<CommandSet>) {
    this.#commander = commander;
    this.#loadAll = loadAll;
  }

  awaits(args: Arguments): Promise<void> | undefined {
    if (this.#loadAll === undefined) return undefined;
    const commander = this.#commander;
    const { table, log } = commander;
    const row = table.commandOf(args);
    if (row !== undefined && row.session?.tellsOfAll?.(args) !== true) return undefined;
    this.#loading ??= this.#loadAll().then(
      (all) => {
        this.#loadAll = undefined;
        table.take(all.keyspace, all.session);
        commander.scripts = all.scripts?.(commander);
      },
      (error: unknown) => {
        this.#loadAll = undefined;
        table.refusal = notLoaded(error);
        log.error(`Clients of this node can use few commands. ${table.refusal.message}`);
      },
    );
    return this.#loading;
  }
}

const notLoaded = (error: unknown): CommandError =>
  new CommandError(
    `ERR the code of this command could not be loaded, and nothing was run: start the node again if its package has changed. ${String(error).replaceAll(/\s+/g, " ")}`,
  );
