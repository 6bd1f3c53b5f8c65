/** Lua scripting in a Durable Object. The interpreter is instantiated when the first script runs. */
import lua from "../../lua.wasm";
import type { RingletNode } from "../../node/node.ts";
import { persistFunctions } from "../../scripts/persisted-functions.ts";
import type { Scripts } from "../../scripts/scripts.ts";
import scripts from "../../scripts.wasm";
import { allCommands } from "../../server/all-commands.ts";
import type { CommandSet } from "../../server/command-set.ts";
import { makeScripts } from "../../server/script-commands.ts";
import type { Persistence } from "../../store/persistence.ts";

/** Returns the command set of an object that runs scripts. */
export const commandsWithLua = (_node: RingletNode): CommandSet => ({
  ...allCommands,
  scripts: (dispatcher) => makeScripts(dispatcher, () => ({ lua, scripts })),
});

/** Restores the stored scripts and functions, and persists later changes to them. */
export async function persistLua(engine: Scripts | undefined, persistence: Persistence) {
  if (engine !== undefined) await persistFunctions(engine, persistence);
}
