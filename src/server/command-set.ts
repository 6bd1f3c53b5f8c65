// Describes the set of commands that a node is built with.

import type { Scripts } from "../scripts/scripts.ts";
import type { Arguments } from "../store/arguments.ts";
import type { Command } from "../store/command.ts";
import type { followLeader } from "./clustering/follow-leader.ts";
import type { repeatedChanges } from "./clustering/repeated-changes.ts";
import type { MakeScripts } from "./script-commands.ts";
import type { SessionCommand } from "./session-command.ts";
import type { changeStrictIndex } from "./users/strict-indexes.ts";
import type { UserDirectory } from "./users/user-directory.ts";

export interface CommandSet {
  readonly keyspace: readonly Command[];
  readonly session: readonly SessionCommand[];
  /** Creates the scripting engine. Undefined if scripts are not supported. */
  readonly scripts?: MakeScripts | undefined;
  /** Attaches the search engine. Undefined if search is not supported. */
  readonly search?: ((dispatcher: PartialDispatcher) => void) | undefined;
  /** Creates the ACL users. Undefined in a partial set. */
  readonly users?: ((dispatcher: PartialDispatcher) => UserDirectory) | undefined;
  /** Applies --disable-commands. Undefined in a partial set. */
  readonly disable?: ((dispatcher: PartialDispatcher) => void) | undefined;
  /** Undefined in a partial set, which a node with strict databases never has. */
  readonly changeStrictIndex?: typeof changeStrictIndex | undefined;
  /** Undefined in a partial set, like `changeStrictIndex`. */
  readonly followLeader?: typeof followLeader | undefined;
  /** Undefined in a partial set, which only a standalone node has. */
  readonly repeatedChanges?: typeof repeatedChanges | undefined;
  /**
   * Loads the remaining commands on demand (see lateCommands()). Undefined if the set is complete.
   */
  readonly late?: ((dispatcher: PartialDispatcher) => LazyCommands) | undefined;
}

/** The view of the dispatcher that lazily loaded commands are added to. */
export type PartialDispatcher = Parameters<MakeScripts>[0] & { scripts: Scripts | undefined };

export interface LazyCommands {
  /**
   * Returns a promise if the command must be loaded before it can run. The promise never rejects.
   */
  awaits(args: Arguments): Promise<void> | undefined;
}
