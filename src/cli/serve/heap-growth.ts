// Gives the heap of a ring member room to grow between full garbage collections. The data is outside
// the heap, which is therefore so small that the buffers of replication would cause one full
// collection after another. The flag applies to the whole process, so embedded nodes never set it.
//
// The flag is set only while full collections are frequent. Under a light load, it would merely let
// garbage accumulate for half an hour, which doubles the resident memory and looks like a leak.
import { watchMemory } from "../../runtime/node/cgroups.ts";
import { isHeapGrowthGiven, setHeapGrowth } from "../../runtime/node/heap-pacing.ts";
import { marginBytes } from "../../store/container-sizes.ts";

const MAX_PERCENT = 400;
/** The most that the flag lets the heap grow, in bytes and as a share of the heap's limit. */
const MAX_GROWTH = { bytes: 256 * 1024 * 1024, share: 1 / 8 } as const;
/** The growth also takes at most this share of the free memory of a container. */
const CONTAINER_SHARE = 1 / 2;
const CHECK_MS = 1000;
/** Full collections are frequent from this rate on. V8 runs up to three in a row in an idle process. */
const FREQUENT = { count: 5, withinMs: 10_000 } as const;
/** They count as frequent until there has been none for this long, because the flag makes them rare. */
const QUIET_MS = 60_000;

/** Adapts the flag to the load and to the size of the heap for as long as the process runs. */
export function allowHeapGrowth(): void {
  const { versions } = process;
  if ("bun" in versions || "deno" in versions || isHeapGrowthGiven()) return;
  const v8 = process.getBuiltinModule("node:v8");
  const { PerformanceObserver, constants } = process.getBuiltinModule("node:perf_hooks");
  const collections = new FullCollections();
  const container = watchMemory();
  const freeBytes = (): number => {
    const { limitBytes = Number.POSITIVE_INFINITY, usedBytes = 0 } = container() ?? {};
    return Math.max(0, limitBytes - usedBytes - marginBytes(limitBytes, 1));
  };
  let current = 0;
  const adapt = (): void => {
    const heap = v8.getHeapStatistics();
    const percent = collections.areFrequent(performance.now())
      ? growthPercent(heap.used_heap_size, heap.heap_size_limit, freeBytes())
      : 0;
    if (percent !== current) setHeapGrowth(percent);
    current = percent;
  };
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { detail } = entry as { detail?: { kind: number } };
      if (detail?.kind !== constants.NODE_PERFORMANCE_GC_MAJOR) continue;
      collections.add(entry.startTime);
      adapt();
    }
  }).observe({ type: "gc" });
  setInterval(adapt, CHECK_MS).unref();
}

/** Decides from the times of the full garbage collections whether they are frequent. */
export class FullCollections {
  #recentMs: number[] = [];
  #frequentUntilMs = 0;

  add(nowMs: number): void {
    this.#recentMs = [...this.#recentMs.filter((ms) => nowMs - ms < FREQUENT.withinMs), nowMs];
    if (this.#recentMs.length >= FREQUENT.count || this.areFrequent(nowMs)) {
      this.#frequentUntilMs = nowMs + QUIET_MS;
    }
  }

  areFrequent(nowMs: number): boolean {
    return nowMs < this.#frequentUntilMs;
  }
}

/** Returns the value of the flag. 0 leaves a large heap, as with search indexes, to V8's own rule. */
export function growthPercent(
  usedBytes: number,
  limitBytes: number,
  freeBytes = Number.POSITIVE_INFINITY,
): number {
  const growthBytes = Math.min(
    MAX_GROWTH.bytes,
    MAX_GROWTH.share * limitBytes,
    CONTAINER_SHARE * freeBytes,
  );
  return Math.min(MAX_PERCENT, 100 * Math.floor(growthBytes / usedBytes));
}
