// The commands that a node knows, and what some of them need.

import type { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Command } from "../store/commands/command.ts";
import type { MakeScripts } from "./script-commands.ts";
import type { SessionCommand } from "./session-command.ts";

export interface CommandSet {
  readonly keyspace: readonly Command[];
  readonly session: readonly SessionCommand[];
  /** Makes what runs scripts; undefined: there are none. */
  readonly scripts?: MakeScripts | undefined;
  /** Has the others come when they are needed: lateCommands(). Undefined: there are no others. */
  readonly late?: ((dispatcher: DispatcherWithout) => CommandsToCome) | undefined;
}

/** The commander that gets them. */
export type DispatcherWithout = Parameters<MakeScripts>[0] & { scripts: Scripts | undefined };

export interface CommandsToCome {
  /** What a command has to wait for before it can run: it never rejects. Undefined: nothing. */
  awaits(args: Arguments): Promise<void> | undefined;
}
