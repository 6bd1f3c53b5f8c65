/**
 * The full command set on Node.js, with scripting, search and the RDB value format. Simple
 * in-memory nodes load it on demand.
 */
import { allCommands } from "../../server/all-commands.ts";
import type { CommandSet } from "../../server/command-set.ts";
import { makeSearch } from "../../server/search-commands.ts";
import { nodeScripts } from "./wasm/lua.ts";
import { loadSearchModule, loadStemmers } from "./wasm/search.ts";

export { redisValues } from "../../rdb/redis-values.ts";

export const nodeCommands: CommandSet = {
  ...allCommands,
  scripts: nodeScripts,
  search: (dispatcher) => makeSearch(dispatcher, loadSearchModule, loadStemmers),
};
