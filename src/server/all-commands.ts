// The complete command set of a node.

import { commands } from "../commands/commands.ts";
import { followLeader } from "./clustering/follow-leader.ts";
import { repeatedChanges } from "./clustering/repeated-changes.ts";
import type { CommandSet } from "./command-set.ts";
import { sessionCommands } from "./session-commands.ts";
import { disableCommands } from "./users/disable-commands.ts";
import { changeStrictIndex } from "./users/strict-indexes.ts";
import { Users } from "./users/users.ts";

export const allCommands: CommandSet = {
  keyspace: commands,
  session: sessionCommands,
  users: (host) => new Users(host),
  disable: disableCommands,
  changeStrictIndex,
  followLeader,
  repeatedChanges,
};
