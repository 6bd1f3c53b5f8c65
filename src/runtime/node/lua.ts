/** Lua scripting on Node.js. The WebAssembly modules are loaded when the first script runs. */

import type { LuaModules } from "../../scripts/lua-instance.ts";
import { type MakeScripts, makeScripts } from "../../server/script-commands.ts";
import { readModule } from "./wasm-file.ts";

export const loadLua = (): LuaModules => ({
  lua: new WebAssembly.Module(readModule("lua")),
  scripts: new WebAssembly.Module(readModule("scripts")),
});

export const nodeScripts: MakeScripts = (dispatcher) => makeScripts(dispatcher, loadLua);
