// How near a node is to its memory capacity. INFO, the metrics, the log and status all ask here.

import { bytesText } from "../base/quantity-texts.ts";
import { capacityOf, limitName, type MemoryLimit, remedyFor } from "../store/capacity.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { mayEvict } from "../store/fullness.ts";
import type { CommandHost } from "./session-command.ts";

type StoringNode = Pick<CommandHost, "store" | "strict" | "settings">;

/** A node warns from this percentage of its capacity, unless it can evict keys. */
export const WARNING_PERCENT = 80;
/** The warning rounds down to this step, because members gossip each change of its text. */
const PERCENT_STEP = 5;

/** The use of the fullest table. Strict databases have their own table, with limits of the same size. */
export interface MemoryUse {
  readonly percent: number;
  /** The used memory of the node at which that table refuses writes or evicts keys. */
  readonly capacityBytes: number;
  readonly limit: MemoryLimit;
  readonly isNearlyFull: boolean;
}

export function memoryUse({ store, strict, settings }: StoringNode): MemoryUse {
  const policy = settings.get("maxMemoryPolicy");
  const isAllStrict = store.databases.every(({ index }) => strict?.covers(index));
  // The node's own table is empty then, and stands in for a strict table that does not exist yet.
  const tables = isAllStrict ? [strict?.store ?? store] : [store, strict?.store ?? []].flat();
  const usedBy = (table: EmbeddedStore) => table.counter("usedBytes") + table.searchBytes;
  const totalBytes = tables.reduce((sum, table) => sum + usedBy(table), 0);
  const uses = tables.map((table): MemoryUse => {
    const { bytes, limit } = capacityOf(table, settings, isAllStrict || table !== store);
    const capacityBytes = Math.floor(bytes + table.searchBytes);
    const percent = (100 * usedBy(table)) / Math.max(1, capacityBytes);
    const isNearlyFull = percent >= WARNING_PERCENT && !mayEvict(table, policy);
    const otherBytes = totalBytes - usedBy(table);
    return { percent, capacityBytes: capacityBytes + otherBytes, limit, isNearlyFull };
  });
  return (
    uses.find(({ isNearlyFull }) => isNearlyFull) ??
    uses.reduce((fullest, use) => (use.percent > fullest.percent ? use : fullest))
  );
}

/** Returns a clause that continues "The node …" and a remedy, or undefined unless it is nearly full. */
export function memoryWarning(node: StoringNode, use = memoryUse(node)): string | undefined {
  if (!use.isNearlyFull) return undefined;
  const { settings, store } = node;
  const percent = Math.min(100, Math.floor(use.percent / PERCENT_STEP) * PERCENT_STEP);
  const setBytes =
    use.limit === "isolate"
      ? store.sharedLimitBytes!
      : settings.get(use.limit === "maxmemory" ? "maxMemoryBytes" : "ceilingBytes");
  const limit = `${limitName(use.limit, store.advice)} (${bytesText(setBytes)})`;
  return `has used ${percent}% of the capacity that ${limit} allows, and cannot evict keys, so writes fail when it is full. ${remedyFor(use.limit, settings, store.advice)}`;
}
