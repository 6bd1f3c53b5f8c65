/** Tests that a failed system call is not taken for an answer about a file. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { SILENT } from "../../../../../src/base/logger.ts";
import { recordedBootId } from "../../../../../src/runtime/node/disk/boot-record.ts";
import { openDataFolder, unusable } from "../../../../../src/runtime/node/disk/data-folder.ts";
import { DiskFolder } from "../../../../../src/runtime/node/disk/disk-folder.ts";
import { openRecordsFile } from "../../../../../src/runtime/node/disk/records-file.ts";
import { syncName } from "../../../../../src/runtime/node/files/sync-name.ts";

let folder: string;
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), "ringlet-calls-"));
});
afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  fs.rmSync(folder, { recursive: true });
});

const systemError = (code: string) => Object.assign(new Error(code), { code, syscall: "call" });
const NO_DESCRIPTORS = expect.objectContaining({ code: "TOO_MANY_OPEN_FILES" });

function fail(name: "openSync" | "statSync", code: string): void {
  vi.spyOn(fs, name).mockImplementation(() => {
    throw systemError(code);
  });
  syncBuiltinESMExports();
}

it.each(["EMFILE", "ENFILE"])("reports %s as such, and still removes files", (code) => {
  const disk = new DiskFolder(folder);
  disk.create("old").close();
  fail("openSync", code);
  expect(() => disk.create("new")).toThrow(NO_DESCRIPTORS);
  expect(() => recordedBootId(folder, "sign")).toThrow(NO_DESCRIPTORS);
  expect(() => syncName(join(folder, "old"))).toThrow(code);
  disk.remove("old");
  expect(disk.names()).toEqual([]);
});

it("does not blame another node if it has no descriptor to probe the lock", async () => {
  const options = { log: SILENT, hasOthers: false, acceptsLoss: false };
  vi.spyOn(net, "connect").mockImplementationOnce(() =>
    new net.Socket().destroy(systemError("EMFILE")),
  );
  syncBuiltinESMExports();
  await expect(openDataFolder(folder, options)).rejects.toEqual(NO_DESCRIPTORS);
  await (await openDataFolder(folder, options)).close();
});

it("does not start without its records if it cannot tell whether their file exists", async () => {
  fs.writeFileSync(join(folder, "ringlet.mdb"), "");
  fail("statSync", "EIO");
  const options = { log: SILENT, isBackedUp: true, acceptsLoss: false, closed: async () => {} };
  const opening = openRecordsFile(new DiskFolder(folder), { state: "none" }, options);
  await expect(opening).rejects.toThrow("EIO");
});

it("names a file that belongs to another user, and does not advise an empty directory", () => {
  const denied = (path: string) => unusable(folder, Object.assign(systemError("EACCES"), { path }));
  const file = join(folder, "ringlet.mdb");
  // A file that cannot be created shows a problem of the directory.
  expect(String(denied(file))).toContain(`to access ${folder}; set --data to a directory`);
  fs.writeFileSync(file, "");
  expect(String(denied(file))).toContain(`to access ${file}; make this user the owner of`);
  expect(String(denied(folder))).toContain(`to access ${folder}; set --data to a directory`);
});
