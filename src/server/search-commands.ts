// Connects the search engine to the dispatcher.

import { SearchEngine } from "../search/engine.ts";
import type { PartialDispatcher } from "./command-set.ts";

/** Attaches a search engine to the node's own table. `loadModule` returns search.wasm. */
export function makeSearch(
  dispatcher: PartialDispatcher,
  loadModule: () => WebAssembly.Module,
): void {
  if (dispatcher.backend === undefined) new SearchEngine(dispatcher, loadModule);
}
