/** Creates the scripting engine of a node that shares the memory of an isolate with other nodes. */
import type { MemoryShare } from "../base/shared-memory.ts";
import type { LuaModules } from "../scripts/lua-instance.ts";
import type { TrapGuard } from "../store/kernel/trap-guard.ts";
import { type MakeScripts, makeScripts } from "./script-commands.ts";

const MIB = 1024 ** 2;
/** The whole cache is read from storage at every start. */
const CACHE_LIMITS = { scripts: 2000, bytes: 4 * MIB };
const LIBRARY_BYTES = 4 * MIB;
/** The interpreter always gets this much, so that scripts can read and delete in a full isolate. */
const MIN_INTERPRETER_BYTES = 2 * MIB;

export const isolateScripts =
  (share: MemoryShare, traps: TrapGuard, modules: () => LuaModules): MakeScripts =>
  (dispatcher) => {
    const { store } = dispatcher;
    const scripts = makeScripts(dispatcher, modules, {
      interpreterBudget: () => Math.max(share.interpreterBudget, MIN_INTERPRETER_BYTES),
      resized: () => store.takeShare(),
      cache: CACHE_LIMITS,
      // A member must accept every library that another member has accepted.
      libraryBytes: store.replicated ? undefined : LIBRARY_BYTES,
    });
    share.holdForScripts({
      get codeBytes() {
        return scripts.codeBytes;
      },
      get interpreterBytes() {
        // Releasing an interpreter calls the kernel, which would throw in another node.
        return traps.failure === undefined ? scripts.lua.linearBytes : 0;
      },
      releaseInterpreter: () => scripts.lua.close(),
    });
    return scripts;
  };
