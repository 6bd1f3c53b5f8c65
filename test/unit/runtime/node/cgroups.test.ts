// Tests how the memory limit and use of a container are read from the files of its control groups.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { memoryLimit, repeatedReader, watchMemory } from "../../../../src/runtime/node/cgroups.ts";

const NONE = "9223372036854771712\n";
const V2 = { "memory.max": "1000\n", "memory.stat": "anon 10\nfile 500\nshmem 5\nsock 1\n" };
const V1 = {
  "memory/memory.limit_in_bytes": "1000\n",
  "memory/memory.stat": "cache 9\nrss 1\nshmem 2\ntotal_rss 10\ntotal_shmem 6\n",
};
const HIDDEN_PARENT = {
  "memory/memory.limit_in_bytes": NONE,
  "memory/memory.stat": "hierarchical_memory_limit 1000\ntotal_rss 16\n",
};
const SWAP = { "/proc/meminfo": "SwapTotal:  8 kB\n", "/proc/sys/vm/swappiness": "60\n" };

/** The names of `files` are relative to the root of the groups, unless they are absolute. */
const readerOf = (files: Record<string, string>) => (path: string) =>
  path === "/proc/self/cgroup"
    ? "4:memory:/own\n0::/own\n"
    : (files[path.replace("/sys/fs/cgroup/", "")] ?? "");

it.each([
  ["version 2", V2],
  ["version 1", V1],
  ["a hidden parent", HIDDEN_PARENT],
  ["memory.high", { ...V2, "memory.max": "max\n", "memory.high": "1000\n" }],
  ["version 2 without swap", { ...V2, ...SWAP, "memory.swap.max": "0\n" }],
  ["version 2 with bounded swap", { ...V2, ...SWAP, "memory.swap.max": "500\n" }],
  ["version 1 with bounded swap", { ...V1, ...SWAP, "memory/memory.memsw.limit_in_bytes": "2000" }],
  ["a group that never swaps", { ...V1, ...SWAP, "memory/memory.swappiness": "0\n" }],
])("measures the limit of %s", (_, files) => {
  const expected = { limitBytes: 1000, usedBytes: 16, lowestBytes: 1000 };
  expect(watchMemory(readerOf(files))()).toEqual(expected);
});

it.each([
  ["without control groups", {}],
  ["without a limit", { ...V2, "memory.max": "max\n", "memory.high": "max\n" }],
  ["with unbounded swap in version 2", { ...V2, ...SWAP, "memory.swap.max": "max\n" }],
  [
    "with unbounded swap in version 1",
    { ...V1, ...SWAP, "memory/memory.memsw.limit_in_bytes": NONE },
  ],
])("finds no limit %s", (_, files) => {
  expect(watchMemory(readerOf(files))()).toBeUndefined();
});

it("measures the group with the least free memory, and reports the lowest limit too", () => {
  const own = { "own/memory.max": "900\n", "own/memory.stat": "anon 100\n" };
  const read = readerOf({ ...V2, "memory.stat": "anon 400\n", ...own });
  expect(watchMemory(read)()).toEqual({ limitBytes: 1000, usedBytes: 400, lowestBytes: 900 });
});

it("the hard limit includes that of a hidden parent", () => {
  expect(memoryLimit(readerOf(HIDDEN_PARENT))).toBe(1000);
});

it("reads a file that was missing before, as when a group gets the memory controller", () => {
  const folder = mkdtempSync(join(tmpdir(), "ringlet-cgroup-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [read, path] = [repeatedReader(), join(folder, "memory.max")];
  expect([read(path), read(path)]).toEqual(["", ""]);
  writeFileSync(path, "1000\n");
  expect(read(path)).toBe("1000\n");
});
