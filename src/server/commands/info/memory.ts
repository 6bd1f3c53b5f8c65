// INFO memory: the memory used by the data, according to the kernel's counters, and by the process.

import type { Scripts } from "../../../scripts/scripts.ts";
import { searchCounter } from "./search.ts";
import { humanBytes, type Line, type Section } from "./section.ts";

const NO_SCRIPTS = { count: 0, bytes: 0, usedBytes: 0 };

export const memory: Section = {
  title: "Memory",
  byDefault: true,
  lines({ settings, statistics, facts, clients, keyspaces }) {
    const scripts = keyspaces.storeOf(0).scripts as Scripts | undefined;
    const { count, bytes, usedBytes } = scripts?.counters ?? NO_SCRIPTS;
    const searchBytes = searchCounter({ keyspaces }, "bytes");
    const used = statistics.counter("usedBytes") + searchBytes;
    const index = statistics.counter("indexBytes") + searchBytes;
    const peak = Math.max(used, statistics.peakBytes);
    const limit = settings.get("maxMemoryBytes");
    let buffered = 0;
    for (const handle of clients) buffered += handle.pendingInputBytes + handle.pendingOutputBytes;
    return [
      ...both("used_memory", used),
      ...processLines(facts.residentBytes(), used),
      ...both("used_memory_peak", peak),
      ["used_memory_peak_perc", percent(used, peak)],
      ["used_memory_overhead", index],
      ["used_memory_dataset", used - index],
      ["used_memory_dataset_perc", percent(used - index, used)],
      ...both("used_memory_lua", usedBytes),
      ...both("used_memory_scripts", bytes),
      ["number_of_cached_scripts", count],
      ["number_of_functions", scripts?.libraries.functionCount ?? 0],
      ["number_of_libraries", scripts?.libraries.size ?? 0],
      ...both("maxmemory", limit),
      ["maxmemory_policy", settings.get("maxMemoryPolicy")],
      ["mem_not_counted_for_evict", 0],
      ["mem_clients_slaves", 0],
      ["mem_clients_normal", buffered],
      ["mem_aof_buffer", 0],
      ["mem_allocator", "ringlet"],
      ["active_defrag_running", 0],
      ["lazyfree_pending_objects", 0],
      ["lazyfreed_objects", 0],
    ];
  },
};

/** Returns the fields based on resident memory, or none if the runtime does not report it. */
function processLines(resident: number, used: number): Line[] {
  if (resident === 0) return [];
  return [
    ...both("used_memory_rss", resident),
    ["mem_fragmentation_ratio", (resident / Math.max(1, used)).toFixed(2)],
    ["mem_fragmentation_bytes", resident - used],
  ];
}

function both(name: string, bytes: number): Line[] {
  return [
    [name, bytes],
    [`${name}_human`, humanBytes(bytes)],
  ];
}

function percent(part: number, whole: number): string {
  return `${((part * 100) / Math.max(1, whole)).toFixed(2)}%`;
}
