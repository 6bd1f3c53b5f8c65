// INFO ringlet: fields that Redis does not have, namely kernel and host command counts and kernel
// memory.

import { pageCapacityOf } from "../../../store/capacity.ts";
import { diskWarning, isOutOfDiskSpace, keepsFailingRewrites } from "../../disk-use.ts";
import { memoryWarning } from "../../memory-use.ts";
import type { CommandHost } from "../../session-command.ts";
import { isContainerFull, isOutOfMemory } from "../../storage-faults.ts";
import { busyScriptOf } from "../../write-blockers.ts";
import type { Line, Section } from "./section.ts";

export const ringlet: Section = {
  title: "Ringlet",
  byDefault: true,
  lines(host) {
    const { store, statistics, settings, keyspaces } = host;
    const byKernel = statistics.kernelCommandsSinceReset;
    const byHost = statistics.hostCommands.sinceReset;
    const capacities = store.databases.map(({ index }) =>
      pageCapacityOf(keyspaces.of(index).store === store ? store : undefined, settings),
    );
    const warning = memoryWarning(host);
    const findings = host.state.findings?.() ?? [];
    const held = store.kernel.heldBytes();
    const { slowWrites = "no", bottlenecks = ["none"] } = host.state.writeFindings?.() ?? {};
    return [
      ["kernel_commands", byKernel],
      ["host_commands", byHost],
      ["host_commands_percent", ((byHost * 100) / Math.max(1, byKernel + byHost)).toFixed(2)],
      ["kernel_memory_bytes", store.kernel.memory.buffer.byteLength],
      ["kernel_memory_ceiling_bytes", settings.get("ceilingBytes")],
      ["kernel_memory_capacity_bytes", Math.min(...capacities)],
      ["kernel_memory_full", Number(isOutOfMemory(host))],
      ...(settings.isLimitedByContainer
        ? [["container_data_limit_bytes", settings.memoryLimitBytes] as const]
        : []),
      ...(isContainerFull(host) ? [["container_memory_full", 1] as const] : []),
      ...(warning === undefined ? [] : [["memory_warning", warning] as const]),
      ...diskLines(host),
      ...(findings.length === 0 ? [] : [["health_rules", findings.join()] as const]),
      ["kernel_held_bytes", held],
      ["kernel_live_bytes", store.counter("liveBytes")],
      ["arena_segments", store.counter("segments")],
      ["index_pages", store.counter("tablePages")],
      ["records_moved", statistics.counterSinceReset("moved")],
      // The kernel stores every value. The field remains for monitoring tools that read it.
      ["host_objects", 0],
      ["slow_writes", slowWrites],
      ["bottlenecks", bottlenecks.join()],
      ["maxclients_reached", Number(host.clientLimit.isReached)],
      ["busy_script", busyScriptOf(host) ?? "none"],
      ["long_pause", Number(host.pause.description?.isLong === true)],
      ...store.sharedFacts,
    ];
  },
};

function diskLines(host: CommandHost): Line[] {
  const [freeBytes, warning] = [host.diskTotals?.freeBytes, diskWarning(host)];
  const lines: Line[] = [];
  if (freeBytes !== undefined) lines.push(["disk_free_bytes", freeBytes]);
  if (warning !== undefined) lines.push(["disk_warning", warning]);
  if (keepsFailingRewrites(host)) lines.push(["disk_rewrite_failing", 1]);
  if (isOutOfDiskSpace(host)) lines.push(["strict_disks_full", 1]);
  return lines;
}
