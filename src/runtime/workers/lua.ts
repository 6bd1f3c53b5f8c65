/** Lua scripting in a Durable Object. The interpreter is instantiated when the first script runs. */
import lua from "../../lua.wasm";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import scripts from "../../scripts.wasm";
import { allCommands } from "../../server/all-commands.ts";
import type { CommandSet } from "../../server/command-set.ts";
import { isolateScripts } from "../../server/isolate-scripts.ts";

/** Returns the command set of an object that runs scripts. */
export const commandsWithLua = (node: RingletNode): CommandSet => ({
  ...allCommands,
  scripts: isolateScripts(node.share!, node.traps, () => ({ lua, scripts })),
});
