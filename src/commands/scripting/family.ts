// Metadata and helpers shared by the commands that run scripts.

import { counted } from "../../base/find-keys.ts";
import { type Call, type Command, CommandError, NO_KEYS } from "../../store/command.ts";
import type { ScriptRunner } from "./script-runner.ts";

/** A script may both read and write the keys that it declares. */
export const WRITING = {
  arity: -3,
  flags: ["write", "noscript", "stale", "skip_monitor", "no_mandatory_keys", "movablekeys"],
  keys: NO_KEYS,
  findKeys: counted(2),
  keyFlags: [["RW", "access", "update"]],
  group: "scripting",
  complexity: "Depends on the script.",
} as const satisfies Partial<Command>;

export const READING = {
  ...WRITING,
  flags: ["readonly", "noscript", "stale", "skip_monitor", "no_mandatory_keys", "movablekeys"],
  keyFlags: [["RO", "access"]],
} as const satisfies Partial<Command>;

/** Returns the scripting engine. Throws CommandError if the node has none. */
export function runnerOf({ store }: Pick<Call, "store">): ScriptRunner {
  if (store.scripts !== undefined) return store.scripts as ScriptRunner;
  throw new CommandError(
    store.advice?.loadFailure?.("lua") ??
      "ERR this node runs no scripts: it was started without Lua, such as with the option scripts: false; nothing was run",
  );
}
