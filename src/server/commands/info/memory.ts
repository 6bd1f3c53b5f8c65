// INFO memory: the memory used by the data, according to the kernel's counters, and by the process.

import type { Scripts } from "../../../scripts/scripts.ts";
import { searchCounter } from "./search.ts";
import { humanBytes, type Line, type Section, zeros } from "./section.ts";

const NO_SCRIPTS = { count: 0, bytes: 0, usedBytes: 0 };

export const memory: Section = {
  title: "Memory",
  byDefault: true,
  lines({ settings, statistics, facts, clients, keyspaces, store, ring }) {
    const scripts = keyspaces.storeOf(0).scripts as Scripts | undefined;
    const { count, bytes, usedBytes } = scripts?.counters ?? NO_SCRIPTS;
    const functionBytes = scripts?.libraries.bytes ?? 0;
    const searchBytes = searchCounter({ keyspaces }, "bytes");
    const used = statistics.counter("usedBytes") + searchBytes;
    const index = statistics.counter("indexBytes") + searchBytes;
    const peak = Math.max(used, statistics.peakBytes);
    const limit = settings.get("maxMemoryBytes");
    const { input = 0, output = 0, state = 0 } = clients.budget?.measure() ?? {};
    let forLinks = 0;
    for (const link of ring?.ring.hub?.sessions() ?? []) forLinks += link.bufferedBytes;
    // The allocator is the kernel's: its pages that hold data, and all of its linear memory.
    let active = searchBytes;
    let linear = searchBytes;
    for (const each of new Set([store, ...keyspaces.all.map((keyspace) => keyspace.store)])) {
      active += each?.kernel.heldBytes() ?? 0;
      linear += each?.kernel.memory.buffer.byteLength ?? 0;
    }
    const sizes = {
      used_memory: used,
      // Workers and browsers do not report the memory of a process.
      used_memory_rss: facts.residentBytes() || linear + usedBytes,
      allocator_allocated: used,
      allocator_active: active,
      allocator_resident: linear,
    };
    return [
      ...both("used_memory", used),
      ...both("used_memory_rss", sizes.used_memory_rss),
      ...both("used_memory_peak", peak),
      ["used_memory_peak_perc", percent(used, peak)],
      ["used_memory_overhead", index],
      // used_memory counts only data, so an empty node uses none.
      ["used_memory_startup", 0],
      ["used_memory_dataset", used - index],
      ["used_memory_dataset_perc", percent(used - index, used)],
      ["allocator_allocated", used],
      ["allocator_active", active],
      ["allocator_resident", linear],
      ["allocator_muzzy", 0],
      ...both("total_system_memory", facts.systemBytes ?? store.sharedLimitBytes ?? 0),
      ...both("used_memory_lua", usedBytes),
      // Scripts and functions share one Lua state.
      ["used_memory_vm_eval", usedBytes],
      ["used_memory_vm_functions", 0],
      ...both("used_memory_vm_total", usedBytes),
      ["used_memory_scripts_eval", bytes],
      ["used_memory_functions", functionBytes],
      ...both("used_memory_scripts", bytes + functionBytes),
      ["number_of_cached_scripts", count],
      ["number_of_functions", scripts?.libraries.functionCount ?? 0],
      ["number_of_libraries", scripts?.libraries.size ?? 0],
      ...both("maxmemory", limit),
      ["maxmemory_policy", settings.get("maxMemoryPolicy")],
      ...fragmentationLines((name) => sizes[name]),
      ...zeros("mem_not_counted_for_evict", "mem_replication_backlog"),
      ...zeros("mem_total_replication_buffers", "mem_clients_slaves"),
      ["mem_clients_normal", input + output + state],
      ["mem_clients_state", state],
      ["mem_cluster_links", forLinks],
      ["mem_aof_buffer", 0],
      ["mem_allocator", "ringlet"],
      // The index grows by splitting one page at a time.
      ["mem_overhead_db_hashtable_rehashing", 0],
      ...zeros("active_defrag_running", "lazyfree_pending_objects", "lazyfreed_objects"),
    ];
  },
};

/** Each kind of fragmentation, with the two sizes that it compares. */
const FRAGMENTATION = [
  ["allocator_frag", "allocator_active", "allocator_allocated"],
  ["allocator_rss", "allocator_resident", "allocator_active"],
  ["rss_overhead", "used_memory_rss", "allocator_resident"],
  ["mem_fragmentation", "used_memory_rss", "used_memory"],
] as const;

type Size = (typeof FRAGMENTATION)[number][1 | 2];

/**
 * Returns the ratios and the differences between the sizes that `sizeOf` returns. Redis's sizes
 * include the heap of the server itself. The memory of the JavaScript runtime therefore counts as
 * allocated here. Otherwise a node with little data would appear to be all fragmentation.
 */
export function fragmentationLines(sizeOf: (name: Size) => number): Line[] {
  const runtime = Math.max(0, sizeOf("used_memory_rss") - sizeOf("allocator_resident"));
  return FRAGMENTATION.flatMap(([kind, outer, inner]): Line[] => {
    // rss_overhead reports the runtime's memory, and the resident size already includes it.
    const added = kind === "rss_overhead" ? 0 : runtime;
    const whole = sizeOf(outer) + (outer === "used_memory_rss" ? 0 : added);
    const used = sizeOf(inner) + added;
    return [
      [`${kind}_ratio`, (whole / Math.max(1, used)).toFixed(2)],
      [`${kind}_bytes`, whole - used],
    ];
  });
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
