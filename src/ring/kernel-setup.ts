/** Configures the kernel for the ring: this node's index, its limits and its routing tables. */
import type { Settings } from "../base/settings/settings.ts";
import type { Peers } from "../cluster/peers/peers.ts";
import { placeName } from "../cluster/placement/member.ts";
import type { Placement } from "../cluster/placement/placement.ts";
import { writeRingTables } from "../cluster/placement/tables.ts";
import { CounterKeys } from "../store/counter-keys.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { waitMs } from "./quorum/speculative-retry.ts";

/** Sets the node index and the limits. Call before the first command. See also writeTables(). */
export function setUpKernel(store: EmbeddedStore, settings: Settings, placement: Placement): void {
  const { kernel } = store;
  kernel.setNodeIndex(placement.topology.self.index);
  setKernelLimits(store, settings);
  kernel.ringSetMaxFrame(settings.get("maxFrameBytes"));
  declareCounters(store, settings.get("counters"), placement);
  settings.onChange("requestTimeoutMs", () => setKernelLimits(store, settings));
  settings.onChange("speculativeRetryMs", () => setKernelLimits(store, settings));
}

/** Passes the declared counters to the kernel. `names` is the value of the `counters` setting. */
function declareCounters(store: EmbeddedStore, names: string, { topology }: Placement): void {
  if (names === "") return;
  const counters = new CounterKeys(names, placeName(topology.self));
  const table = counters.table();
  const address = store.kernel.takePages(Math.ceil(table.length / PAGE_BYTES), 1) >>> 0;
  if (address === 0) throw store.outOfMemory();
  store.memory.bytes.set(table, address);
  store.kernel.ringSetCounters(address);
  store.counters = counters;
}

/** The unit of takePages(). */
const PAGE_BYTES = 65536;

/** `extraMs` is added to the timeout of the requests that the kernel waits for. */
export function setKernelLimits({ kernel }: EmbeddedStore, settings: Settings, extraMs = 0): void {
  kernel.ringSetLimits(
    settings.get("requestTimeoutMs") + extraMs,
    settings.get("maxStampAheadMs"),
    settings.get("maxPendingRequests"),
    settings.get("maxLinkPendingRequests"),
  );
  kernel.ringSetRetryDelay(waitMs(settings));
}

/**
 * Writes the routing tables of a placement, choosing a node that is up in each remote datacenter.
 * Throws OutOfMemory.
 */
export function writeTables(store: EmbeddedStore, placement: Placement, peers: Peers): void {
  const { kernel, memory } = store;
  const tables = writeRingTables(
    placement,
    (member) => peers.isUp(member),
    store.ordersWrites,
    peers.slow,
  );
  const address = kernel.ringReserve(tables.length) >>> 0;
  if (address === 0) throw store.outOfMemory();
  memory.bytes.set(tables, address);
  kernel.ringInstall(address);
}
