// Reads the limits of the process's cgroups and of their ancestors. The runtimes' own functions
// ignore ancestors and some CPU quotas, and take soft memory limits for hard ones.
import { existsSync, readFileSync } from "node:fs";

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
  const folders = memoryFolders(read);
  if (folders.length === 0) return undefined;
  const limits = folders.map((folder) => Number(hardLimitOf(folder, read)));
  return lowest([...limits, inheritedLimit(folders.at(-1)!, "memory", read)]);
}

export interface CgroupMemory {
  /** The limit of the group with the least free memory. */
  readonly limitBytes: number;
  /** The memory of that group without the file cache. Undefined if the group does not report it. */
  readonly usedBytes: number | undefined;
  /** The lowest limit of any group. */
  readonly lowestBytes: number;
}

/**
 * Returns a function that measures the groups of the process. That function returns undefined while
 * there is no limit, or while the processes can swap without a bound instead of being killed.
 */
export function watchMemory(read: ReadFile = repeatedReader()): () => CgroupMemory | undefined {
  // Deno would ask for the permission to read the files.
  if ("Deno" in globalThis) return () => undefined;
  let limited: string[] = [];
  let searchAtMs = 0;
  return () => {
    if (performance.now() >= searchAtMs) {
      limited = limitedFolders(read);
      searchAtMs = performance.now() + SEARCH_MS;
    }
    // The limits are read each time, because a container can be resized.
    const groups = limited
      .map((folder) => measureGroup(folder, read))
      .filter(({ limitBytes }) => limitBytes < Infinity);
    const freeIn = ({ limitBytes, usedBytes = 0 }: GroupMemory) => limitBytes - usedBytes;
    const [tightest] = groups.sort((a, b) => freeIn(a) - freeIn(b));
    const lowestBytes = lowest(groups.map(({ limitBytes }) => limitBytes));
    return tightest && { ...tightest, lowestBytes };
  };
}

type GroupMemory = Omit<CgroupMemory, "lowestBytes">;

/** A group can get its first limit at any time, so all groups are read again after this long. */
const SEARCH_MS = 1000;
/** Cgroups v1 report a missing limit as about 2^63. */
const NO_LIMIT_BYTES = 2 ** 62;
/** The lines of memory.stat whose memory the kernel cannot reclaim without swap. */
const UNRECLAIMABLE = {
  v1: /^(?:total_rss|total_shmem) (\d+)$/gm,
  v2: /^(?:anon|shmem|sock|pagetables|slab_unreclaimable) (\d+)$/gm,
} as const;

/** Returns the groups that have a limit. The outermost visible group stands in for its hidden parents. */
function limitedFolders(read: ReadFile): string[] {
  const folders = memoryFolders(read);
  const limited = folders.filter(
    (folder, depth) =>
      ownLimitOf(folder, read) < Infinity ||
      (depth === 0 && lowest([inheritedLimit(folder, "memory", read)]) < Infinity),
  );
  return limited.length === 0 || swapsFreely(folders, read) ? [] : limited;
}

function measureGroup(folder: string, read: ReadFile): GroupMemory {
  const stat = read(`${folder}/memory.stat`);
  const lines = [...stat.matchAll(UNRECLAIMABLE[stat.includes("total_rss") ? "v1" : "v2"])];
  const usedBytes = lines.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
  const limitBytes = lowest([
    ownLimitOf(folder, read),
    inheritedLimit(folder, "memory", () => stat),
  ]);
  return { limitBytes, usedBytes: usedBytes || undefined };
}

/** Above memory.high, the kernel delays the process until it hardly runs. */
const ownLimitOf = (folder: string, read: ReadFile): number =>
  lowest([hardLimitOf(folder, read), read(`${folder}/memory.high`)].map(Number));

const hardLimitOf = (folder: string, read: ReadFile): string =>
  read(`${folder}/memory.max`) || read(`${folder}/memory.limit_in_bytes`);

/** Returns the lowest limit of a group and its ancestors, even hidden ones. Only cgroups v1 report it. */
function inheritedLimit(folder: string, kind: "memory" | "memsw", read: ReadFile): number {
  const line = new RegExp(`^hierarchical_${kind}_limit (\\d+)$`, "m");
  return Number(line.exec(read(`${folder}/memory.stat`))?.[1]);
}

/** Returns the visible groups with the memory controller, the outermost first. */
const memoryFolders = (read: ReadFile): string[] =>
  foldersOf("memory", read).filter((folder) => hardLimitOf(folder, read) !== "");

function swapsFreely(folders: readonly string[], read: ReadFile): boolean {
  if (!/^SwapTotal:\s*[1-9]/m.test(read("/proc/meminfo"))) return false;
  const own = folders.at(-1)!;
  const swappiness = read(`${own}/memory.swappiness`) || read("/proc/sys/vm/swappiness");
  if (swappiness.trim() === "0" || inheritedLimit(own, "memsw", read) < NO_LIMIT_BYTES)
    return false;
  return !folders.some((folder) => {
    const bound =
      read(`${folder}/memory.swap.max`) || read(`${folder}/memory.memsw.limit_in_bytes`);
    return Number.parseInt(bound, 10) < NO_LIMIT_BYTES;
  });
}

/** Ignores the values that mean no limit: "max", -1, about 2^63 and a missing file. */
const lowest = (limits: number[]): number =>
  Math.min(...limits.filter((limit) => limit > 0 && limit < NO_LIMIT_BYTES));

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

/** Like readOrEmpty(), for files that are read again and again. The error for a missing file is costly. */
export function repeatedReader(): ReadFile {
  const missing = new Set<string>();
  return (path) => {
    const text = missing.has(path) && !existsSync(path) ? "" : readOrEmpty(path);
    if (text === "") missing.add(path);
    return text;
  };
}

export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
