// INFO ringlet: fields that Redis does not have, namely kernel and host command counts and kernel
// memory.

import { leastCapacityBytes } from "../../../store/fullness.ts";
import { isOutOfMemory } from "../../storage-faults.ts";
import type { Section } from "./section.ts";

export const ringlet: Section = {
  title: "Ringlet",
  byDefault: true,
  lines(host) {
    const { store, statistics, settings, keyspaces } = host;
    const byKernel = statistics.kernelCommandsSinceReset;
    const byHost = statistics.hostCommands.sinceReset;
    const stores = store.databases.map(({ index }) => keyspaces.of(index).store);
    const held = store.kernel.heldBytes();
    return [
      ["kernel_commands", byKernel],
      ["host_commands", byHost],
      ["host_commands_percent", ((byHost * 100) / Math.max(1, byKernel + byHost)).toFixed(2)],
      ["kernel_memory_bytes", store.kernel.memory.buffer.byteLength],
      ["kernel_memory_ceiling_bytes", settings.get("ceilingBytes")],
      ["kernel_memory_capacity_bytes", leastCapacityBytes(settings, store, stores)],
      ["kernel_memory_full", Number(isOutOfMemory(host))],
      ["kernel_held_bytes", held],
      ["kernel_live_bytes", store.counter("liveBytes")],
      ["arena_segments", store.counter("segments")],
      ["index_pages", store.counter("tablePages")],
      ["records_moved", statistics.counterSinceReset("moved")],
      // The kernel stores every value. The field remains for monitoring tools that read it.
      ["host_objects", 0],
      ...store.sharedFacts,
    ];
  },
};
