// INFO search: the size and the backlog of this node's search indexes.

import type { SearchCounters } from "../../../store/search/search-hooks.ts";
import type { CommandHost } from "../../session-command.ts";
import type { Section } from "./section.ts";

export const search: Section = {
  title: "Search",
  byDefault: false,
  lines: (host) => [
    ["search_number_of_indexes", searchCounter(host, "indexes")],
    ["search_building_indexes", searchCounter(host, "buildingIndexes")],
    ["search_deferred_indexes", searchCounter(host, "deferredIndexes")],
    ["search_documents", searchCounter(host, "documents")],
    ["search_pending_keys", searchCounter(host, "pendingKeys")],
    ["search_unlinked_vectors", searchCounter(host, "unlinkedVectors")],
    ["search_used_memory_indexes", searchCounter(host, "bytes")],
  ],
};

/** Adds up a counter over all tables of the node. */
export function searchCounter(
  { keyspaces }: Pick<CommandHost, "keyspaces">,
  name: keyof SearchCounters,
): number {
  return keyspaces.all.reduce((sum, { store }) => sum + (store?.search?.counters()[name] ?? 0), 0);
}
