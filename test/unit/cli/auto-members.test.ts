import { expect, it } from "vitest";
import { autoMembers } from "../../../src/cli/members/auto.ts";

const GIB = 2 ** 30;
const V1 = "4:cpu,cpuacct:/docker/a\n3:memory:/docker/a\n";
const V2 = "0::/pod/a\n";

it.each<[string, string, Record<string, string | number>, number, number]>([
  ["no cgroup", "", {}, 0, 16],
  ["no limit", V2, { "pod/a/cpu.max": "max 100000", "pod/a/memory.max": "max" }, 0, 16],
  ["a quota of 2.5 cores", "0::/\n", { "cpu.max": "250000 100000" }, 0, 2],
  ["a quota below one core", V2, { "pod/a/cpu.max": "50000 100000" }, 0, 1],
  ["the quota of a parent", V2, { "pod/cpu.max": "400000 100000" }, 0, 4],
  ["a memory limit", V2, { "pod/a/memory.max": GIB }, 0, 3],
  ["a memory limit and --maxmemory", V2, { "pod/a/memory.max": 4 * GIB }, 3.5 * GIB, 3],
  ["a v1 quota", V1, { "cpu/cpu.cfs_quota_us": 3000, "cpu/cpu.cfs_period_us": 1000 }, 0, 3],
  ["no v1 quota", V1, { "cpu/cpu.cfs_quota_us": -1, "cpu/cpu.cfs_period_us": 1000 }, 0, 16],
  ["a v1 memory limit", V1, { "memory/memory.limit_in_bytes": GIB / 4 }, 0, 1],
])("chooses the number of members with %s", (_, cgroup, files, maxMemoryBytes, expected) => {
  const read = (path: string) => {
    const value = files[path.replace("/sys/fs/cgroup/", "")];
    if (value !== undefined) return `${value}\n`;
    return path === "/proc/self/cgroup" ? cgroup : "";
  };
  expect(autoMembers(maxMemoryBytes, { cores: 16, memoryBytes: 64 * GIB, read })).toBe(expected);
});
