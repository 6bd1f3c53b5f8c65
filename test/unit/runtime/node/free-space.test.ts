// Tests how the free space follows from the replies of statfs().
import childProcess from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { expect, it, onTestFinished, vi } from "vitest";
import { DiskFolder } from "../../../../src/runtime/node/disk/disk-folder.ts";

const MIB = 2 ** 20;
const FUSE = 0x65735546;

it.each([
  ["an ordinary disk", { bsize: 8192 }, 2 * MIB],
  ["virtiofs", { type: FUSE, bsize: MIB, frsize: 4096 }, MIB],
  ["virtiofs, in a runtime without frsize", { type: FUSE, bsize: MIB }, MIB / 2],
  ["a file system without a size", { bsize: 512, blocks: 0, bavail: 0 }, Number.POSITIVE_INFINITY],
])("measures %s", (name, reply, bytes) => {
  vi.spyOn(fs, "statfsSync").mockReturnValue({ blocks: 1000, bavail: 256, ...reply } as never);
  vi.spyOn(childProcess, "execFileSync").mockReturnValue("2048\n");
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  expect(new DiskFolder(name).freeBytes()).toBe(bytes);
});
