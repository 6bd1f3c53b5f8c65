// Tests the warning of a node whose container has less memory than the node may use.
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { memoryBudget } from "../../../../src/runtime/node/container-memory.ts";
import { createNode } from "../../../../src/runtime/node/exports.ts";

const MIB = 2 ** 20;

const WARNING = expect.stringMatching(/memory limit is 512.* about 192mb/);

/** `limit` is what the runtime reports, and `files` are relative to the root of the cgroups. */
async function warningsWith(limit: number, settings: object, cgroup = "", files = {}) {
  const { readFileSync } = fs;
  const spies = [
    vi.spyOn(process, "constrainedMemory").mockReturnValue(limit),
    vi.spyOn(fs, "readFileSync").mockImplementation((path, options) => {
      if (path === "/proc/self/cgroup") return cgroup;
      const [, name] = String(path).split("/sys/fs/cgroup/");
      return name === undefined ? readFileSync(path, options) : String(files[name] ?? "");
    }),
  ];
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  });
  const warn = vi.fn();
  const node = await createNode({ ...settings, listen: false, log: { ...SILENT, warn } });
  await node.close();
  return warn.mock.calls.map(([message]) => message);
}

it.each([
  [512 * MIB, {}, true],
  [512 * MIB, { maxMemoryBytes: 500 * MIB }, true],
  [512 * MIB, { maxMemoryBytes: 192 * MIB }, false],
  [512 * MIB, { ceilingBytes: 256 * MIB }, false],
  [0, {}, false],
  [2 ** 64, {}, false],
])("a container of %d bytes and %j cause a warning: %s", async (limit, settings, warns) => {
  expect(await warningsWith(limit, settings)).toEqual(warns ? [WARNING] : []);
});

it.each([
  [{}, 1.1 * 1000 + 128],
  [{ strict: "all" }, 1.1 * 1000 + 512 + 208],
  [{ strict: "1" }, 2.2 * 1000 + 512 + 208],
])("a node with %j and 1,000 MiB of data needs %d MiB", async (options, mebibytes) => {
  const settings = { ...options, maxmemory: "1000mb" };
  expect(await warningsWith((mebibytes + 1) * MIB, settings)).toEqual([]);
  const [warning] = await warningsWith((mebibytes - 1) * MIB, settings);
  const [, advised] = /about (\d+mb)/.exec(warning)!;
  expect(await warningsWith((mebibytes - 1) * MIB, { ...options, maxmemory: advised })).toEqual([]);
});

it.each([
  ["", 1, true, 1.1 * 1800 + 352],
  ["", 4, false, 1.1 * 1800 + 4 * 176],
  ["all", 1, true, 2.1 * 1800 + 512 + 208],
])("members with --strict %j, %i to a machine, need more", (strict, members, isCluster, needed) => {
  const settings = new Settings({ strictDatabases: strict });
  expect(memoryBudget(1800 * MIB, settings, { members, isCluster }) / MIB).toBeCloseTo(needed);
});

it.each([
  ["0::/task/a\n", { "task/memory.max": 512 * MIB, "task/a/memory.max": "max\n" }],
  ["3:memory:/task/a\n", { "memory/task/memory.limit_in_bytes": 512 * MIB }],
])("the limit of the parent of %j causes a warning", async (cgroup, files) => {
  expect(await warningsWith(0, {}, cgroup, files)).toEqual([WARNING]);
});

it("a soft limit causes no warning", async () => {
  const files = { "memory.max": "max\n", "memory.high": 512 * MIB };
  expect(await warningsWith(512 * MIB, {}, "0::/\n", files)).toEqual([]);
});
