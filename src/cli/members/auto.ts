// Chooses the number of members for `--members auto`. It reads the limits of the process's cgroups
// itself, because Node.js 20 ignores CPU quotas, and later versions ignore those below one core.

import { readFileSync } from "node:fs";
import { availableParallelism, totalmem } from "node:os";
import { PROCESS_BYTES } from "../../runtime/node/container-memory.ts";

const ROOT = "/sys/fs/cgroup";

export interface Resources {
  readonly cores: number;
  readonly memoryBytes: number;
  /** Returns "" if the file cannot be read. */
  read(path: string): string;
}

/** The data gets `maxMemoryBytes`, or half of the memory if that is 0. Processes get the rest. */
export function autoMembers(maxMemoryBytes: number, resources = ownResources()): number {
  const { read } = resources;
  const quotas = foldersOf("cpu", read).map((folder) => {
    const [quota, period] = (
      read(`${folder}/cpu.max`) ||
      `${read(`${folder}/cpu.cfs_quota_us`)} ${read(`${folder}/cpu.cfs_period_us`)}`
    ).split(" ");
    return Number(quota) / Number(period);
  });
  const limits = foldersOf("memory", read).map((folder) =>
    Number(read(`${folder}/memory.max`) || read(`${folder}/memory.limit_in_bytes`)),
  );
  const memoryBytes = lowest([resources.memoryBytes, ...limits]);
  const processes = (memoryBytes - (maxMemoryBytes || memoryBytes / 2)) / PROCESS_BYTES;
  return Math.max(1, Math.floor(Math.min(lowest([resources.cores, ...quotas]), processes - 1)));
}

/** Ignores the values that mean no limit: "max", -1 and a missing file. */
const lowest = (limits: number[]): number => Math.min(...limits.filter((limit) => limit > 0));

/** Returns the directories of the process's cgroup and of its ancestors, in cgroups v1 and v2. */
function foldersOf(controller: string, read: Resources["read"]): string[] {
  return [...read("/proc/self/cgroup").matchAll(/^\d+:([^:]*):(.*)$/gm)].flatMap(
    ([, names, path]) => {
      if (names !== "" && !names!.split(",").includes(controller)) return [];
      const steps = [
        names === "" ? ROOT : `${ROOT}/${controller}`,
        ...path!.split("/").filter(Boolean),
      ];
      return steps.map((_, depth) => steps.slice(0, depth + 1).join("/"));
    },
  );
}

function ownResources(): Resources {
  const read = (path: string) => {
    try {
      return readFileSync(path, "utf8");
    } catch {
      return "";
    }
  };
  return { cores: availableParallelism(), memoryBytes: totalmem(), read };
}
