// Reads the limits of the process's cgroups and of their ancestors. The runtimes' own functions
// ignore ancestors and some CPU quotas, and take soft memory limits for hard ones.
import { readFileSync } from "node:fs";

const ROOT = "/sys/fs/cgroup";

/** Returns "" if the file cannot be read. */
export type ReadFile = (path: string) => string;

/** Returns the CPU quota in cores, or Infinity. */
export function cpuLimit(read: ReadFile = readOrEmpty): number {
  const quotas = foldersOf("cpu", read).map((folder) => {
    const [quota, period] = (
      read(`${folder}/cpu.max`) ||
      `${read(`${folder}/cpu.cfs_quota_us`)} ${read(`${folder}/cpu.cfs_period_us`)}`
    ).split(" ");
    return Number(quota) / Number(period);
  });
  return lowest(quotas);
}

/** Returns the bytes at which the process is killed, Infinity, or undefined without readable cgroups. */
export function memoryLimit(read: ReadFile = readOrEmpty): number | undefined {
  const limits = foldersOf("memory", read).map(
    (folder) => read(`${folder}/memory.max`) || read(`${folder}/memory.limit_in_bytes`),
  );
  return limits.some(Boolean) ? lowest(limits.map(Number)) : undefined;
}

/**
 * Returns a function that measures the cgroup with the lowest memory limit. Returns undefined if there
 * is no limit, or if the processes can swap instead of being killed.
 */
export function watchMemory(read: ReadFile = readOrEmpty): (() => CgroupMemory) | undefined {
  const folders = foldersOf("memory", read);
  const limitOf = (folder: string) =>
    lowest([Number(read(`${folder}/memory.max`) || read(`${folder}/memory.limit_in_bytes`))]);
  const limited = folders.filter((folder) => limitOf(folder) < NO_LIMIT_BYTES);
  if (limited.length === 0 || canSwap(folders, read)) return undefined;
  // The limits are read each time, because a container can be resized.
  return () => {
    const limits = limited.map(limitOf);
    const limitBytes = Math.min(...limits);
    const stat = read(`${limited[limits.indexOf(limitBytes)]}/memory.stat`);
    const lines = [...stat.matchAll(UNRECLAIMABLE[stat.includes("total_rss") ? "v1" : "v2"])];
    const usedBytes = lines.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
    return { limitBytes, usedBytes: usedBytes || undefined };
  };
}

export interface CgroupMemory {
  readonly limitBytes: number;
  /** The memory without the file cache. Undefined if the cgroup does not report it. */
  readonly usedBytes: number | undefined;
}

/** Cgroups v1 report a missing limit as about 2^63. */
const NO_LIMIT_BYTES = 2 ** 62;
/** The lines of memory.stat whose memory the kernel cannot reclaim without swap. */
const UNRECLAIMABLE = {
  v1: /^(?:total_rss|total_shmem) (\d+)$/gm,
  v2: /^(?:anon|shmem|sock|pagetables|slab_unreclaimable) (\d+)$/gm,
} as const;

function canSwap(folders: readonly string[], read: ReadFile): boolean {
  if (!/^SwapTotal:\s*[1-9]/m.test(read("/proc/meminfo"))) return false;
  return !folders.some((folder) => {
    const withSwap = read(`${folder}/memory.memsw.limit_in_bytes`);
    const isSame = withSwap !== "" && withSwap === read(`${folder}/memory.limit_in_bytes`);
    return (
      (isSame && Number(withSwap) < NO_LIMIT_BYTES) ||
      read(`${folder}/memory.swap.max`).trim() === "0"
    );
  });
}

/** Ignores the values that mean no limit: "max", -1 and a missing file. */
const lowest = (limits: number[]): number => Math.min(...limits.filter((limit) => limit > 0));

/** Returns the directories of the process's cgroup and of its ancestors, in cgroups v1 and v2. */
function foldersOf(controller: string, read: ReadFile): string[] {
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

export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
