// How near a node is to its memory capacity. INFO, the metrics, the log and status all ask here.

import { bytesText } from "../base/quantity-texts.ts";
import {
  capacityOf,
  capacityWith,
  limitName,
  type MemoryLimit,
  remedyFor,
} from "../store/capacity.ts";
import { CONTAINER_REMEDY } from "../store/container-limit.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { mayEvict } from "../store/fullness.ts";
import { PermanentKeys } from "../store/permanent-keys.ts";
import type { CommandHost } from "./session-command.ts";

type StoringNode = Pick<CommandHost, "store" | "strict" | "settings">;

/** A node warns from this percentage of its capacity. Keys that it can evict do not count. */
export const WARNING_PERCENT = 80;
/** The warning rounds down to this step, because members gossip each change of its text. */
const PERCENT_STEP = 5;

/** The use of the fullest table. Strict databases have their own table, with limits of the same size. */
export interface MemoryUse {
  /** The used share of the capacity. From WARNING_PERCENT on, it omits what the node can evict. */
  readonly percent: number;
  /** True if the node can evict some keys. */
  readonly canEvict: boolean;
  /** The used memory of the node at which that table refuses writes or evicts keys. */
  readonly capacityBytes: number;
  readonly limit: MemoryLimit | "container";
  readonly isNearlyFull: boolean;
}

export function memoryUse({ store, strict, settings }: StoringNode): MemoryUse {
  const policy = settings.get("maxMemoryPolicy");
  const isAllStrict = areAllStrict(store, strict);
  // The node's own table is empty then, and stands in for a strict table that does not exist yet.
  const tables = isAllStrict ? [strict?.store ?? store] : [store, strict?.store ?? []].flat();
  const usedBy = (table: EmbeddedStore) => table.counter("usedBytes") + table.searchBytes;
  const totalBytes = tables.reduce((sum, table) => sum + usedBy(table), 0);
  const uses = tables.map((table) => {
    const own = capacityOf(table, settings, isAllStrict || table !== store);
    const ofContainer = capacityWith(table, store.containerLimit?.freeBytesFor(table) ?? Infinity);
    const isMeasured = ofContainer < own.bytes;
    const isDerived = own.limit === "maxmemory" && settings.isLimitedByContainer;
    const limit: MemoryUse["limit"] = isMeasured || isDerived ? "container" : own.limit;
    const capacityBytes = Math.floor(Math.min(own.bytes, ofContainer) + table.searchBytes);
    const usedPercent = (100 * Math.max(1, usedBy(table))) / Math.max(1, capacityBytes);
    // No key is evicted because of the container's measured use.
    const canEvict = !isMeasured && mayEvict(table, policy);
    let percent = usedPercent;
    if (canEvict && !policy.startsWith("volatile")) percent = 0;
    else if (canEvict && usedPercent >= WARNING_PERCENT) {
      table.permanentKeys ??= new PermanentKeys(table);
      percent *= table.permanentKeys.share();
    }
    const isNearlyFull = percent >= WARNING_PERCENT;
    const ofNode = capacityBytes + totalBytes - usedBy(table);
    return { percent, usedPercent, canEvict, capacityBytes: ofNode, limit, isNearlyFull };
  });
  return (
    uses.find(({ isNearlyFull }) => isNearlyFull) ??
    uses.reduce((fullest, use) => (use.usedPercent > fullest.usedPercent ? use : fullest))
  );
}

/** Returns a clause that continues "The node …" and a remedy, or undefined if there is no warning. */
export function memoryWarning(node: StoringNode, use = memoryUse(node)): string | undefined {
  if (!use.isNearlyFull) return snapshotWarning(node);
  const percent = Math.min(100, Math.floor(use.percent / PERCENT_STEP) * PERCENT_STEP);
  const used = `has used ${percent}% of the capacity that ${limitText(node, use.limit)} allows`;
  const keys = use.canEvict
    ? " for keys without an expiry, and cannot evict those keys"
    : use.limit === "container"
      ? ""
      : ", and cannot evict keys";
  const copies = snapshotWarning(node) === undefined ? "" : `, and it ${CANNOT_COPY}`;
  return `${used}${keys}, so writes fail when it is full${copies}. ${memoryRemedy(node, use)}`;
}

const CANNOT_COPY = "could no longer copy a snapshot from another member";

/** Like memoryWarning(), for a strict member whose container cannot hold the data twice. */
export function snapshotWarning(node: StoringNode): string | undefined {
  const { store, strict } = node;
  const container = store.containerLimit?.container;
  const members = strict?.group.own.raft?.configuration;
  if (container === undefined || members === undefined || strict!.store === undefined) return;
  if (members.voters.length + members.learners.length < 2) return;
  const copyBytes = strict!.store.kernel.compactedBytes() + strict!.store.searchBytes;
  // The member gives up its Raft log for the copy.
  const logBytes = strict!.group.log?.bytes ?? 0;
  if (copyBytes < container.limitBytes - container.usedBytes + logBytes) return;
  return `${CANNOT_COPY}, because ${limitText(node, "container")} does not allow a second copy of the data. It may be killed if it falls behind. Delete keys, or raise the container's limit`;
}

/** Returns a sentence without a full stop, which says how to get more free memory. */
export const memoryRemedy = ({ settings, store }: StoringNode, { limit }: MemoryUse): string =>
  limit === "container" ? CONTAINER_REMEDY : remedyFor(limit, settings, store.advice);

/** Returns the name of a limit, and its value. */
export function limitText({ settings, store }: StoringNode, limit: MemoryUse["limit"]): string {
  if (limit === "container") {
    return `its container's memory limit (${store.containerLimit!.limitText})`;
  }
  const setBytes =
    limit === "isolate"
      ? store.sharedLimitBytes!
      : settings.get(limit === "maxmemory" ? "maxMemoryBytes" : "ceilingBytes");
  return `${limitName(limit, store.advice)} (${bytesText(setBytes)})`;
}

/** Returns true if every database is strict, so that the node's own table stays empty. */
export const areAllStrict = (
  store: EmbeddedStore,
  strict: { covers(database: number): boolean } | undefined,
): boolean => store.databases.every(({ index }) => strict?.covers(index));
