/** Sets up strict databases on Node.js. This module is loaded only if a node has any. */
import { keySlot } from "../../../base/key-slot.ts";
import { fromLatin1 } from "../../../base/latin1.ts";
import type { ServedNode } from "../../../doors/served-node.ts";
import type { RingletNode } from "../../../node-lifecycle/node.ts";
import { SearchEngine } from "../../../search/engine.ts";
import type { Persistence } from "../../../store/persistence.ts";
import type { StrictKeyspace } from "../../../strict/keyspace.ts";
import { hasShard } from "../../../strict/left-out.ts";
import { type OpeningParts, openStrict as open } from "../../../strict/open.ts";
import { ImportGate } from "../bucket/import-gate.ts";
import { loadLua } from "../wasm/lua.ts";
import { loadSearchModule, loadStemmers } from "../wasm/search.ts";

/**
 * Resolves to undefined unless --strict-shards, the topology document or the disk calls for shards.
 * Rejects with the errors of hasShard() and Shards.
 */
export async function openShards(node: RingletNode, persistence: Persistence | undefined) {
  const isWanted =
    node.settings.get("strictShards") || node.ring?.keeper.document.shards !== undefined;
  const isOnDisk = persistence !== undefined && (await hasShard(persistence, isWanted));
  if (!isWanted && !isOnDisk) return undefined;
  const { Shards } = await import("../../../strict/shards/shards.ts");
  return new Shards(node);
}

/** Call it for a node without a bucket. */
export function followImports(served: ServedNode, strict: StrictKeyspace): void {
  if (strict.shards === undefined) new ImportGate(served, strict);
}

export function openStrict(parts: Omit<OpeningParts, "lua" | "addSearch">) {
  const { runtime, settings } = parts.node;
  // After a split, queries leave out the documents of other shards by their slots.
  const tokenOf =
    parts.shards === undefined ? undefined : (key: string) => keySlot(fromLatin1(key));
  return open({
    ...parts,
    lua: loadLua,
    addSearch: (store) =>
      new SearchEngine({ store, runtime, settings, tokenOf }, loadSearchModule, loadStemmers),
  });
}
