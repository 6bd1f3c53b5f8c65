/** Sets up strict databases on Node.js. This module is loaded only if a node has any. */
import { SearchEngine } from "../../search/engine.ts";
import { type OpeningParts, openStrict as open } from "../../strict/open.ts";
import { loadLua } from "./lua.ts";
import { loadSearchModule } from "./search.ts";

export function openStrict(parts: Omit<OpeningParts, "lua" | "addSearch">) {
  const { runtime, settings } = parts.node;
  return open({
    ...parts,
    lua: loadLua,
    addSearch: (store) => new SearchEngine({ store, runtime, settings }, loadSearchModule),
  });
}
