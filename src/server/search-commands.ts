// Connects the search engine to the dispatcher.

import { OPERATIONS } from "../search/commands/operations.ts";
import { SearchEngine } from "../search/engine.ts";
import { coveredKeys } from "../search/table/documents.ts";
import type { SearchParts } from "../search/table/parts.ts";
import type { Stem } from "../search/text/stems.ts";
import type { PartialDispatcher } from "./command-set.ts";

/** Attaches a search engine to the node's own table. `loadModule` returns search.wasm. */
export function makeSearch(
  dispatcher: PartialDispatcher,
  loadModule: () => WebAssembly.Module,
  loadStemmers?: () => Stem,
  storedSizes?: SearchParts["storedSizes"],
): void {
  const { backend, ring, store, runtime, settings } = dispatcher;
  if (backend !== undefined) return;
  const parts = { store, runtime, settings, storedSizes };
  const search = ring?.search;
  const engine = new SearchEngine({ ...parts, ...search?.partsOfEngine }, loadModule, loadStemmers);
  search?.attach({ engine, operations: OPERATIONS, coveredKeys, commands: ring!.commands });
}
