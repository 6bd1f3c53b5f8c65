// Tests that the syncs of a data directory reach the operating system.
import { expect, it } from "vitest";
import { DiskFolder } from "../../../../../src/runtime/node/disk/disk-folder.ts";
import { directorySyncs, traceSyncs } from "./sync-trace.ts";

it("waits for the sync of an open file, a closed file and the directory", async () => {
  const trace = await traceSyncs();
  const disk = new DiskFolder(trace.folder);
  const file = disk.create("log");
  file.append(new Uint8Array(3));
  await file.sync();
  file.close();
  expect(trace.take()).toEqual(["sync log"]);
  expect(trace.syncedBytes.get("log")).toBe(3);
  await disk.sync("log");
  expect(trace.take()).toEqual(["sync log"]);
  await disk.syncNames();
  expect(trace.take()).toEqual(directorySyncs("."));
});

it("reports a failed sync as DISK_FAILED", async () => {
  const trace = await traceSyncs();
  const disk = new DiskFolder(trace.folder);
  const file = disk.create("log");
  trace.isFailing = true;
  const failure = { code: "DISK_FAILED" };
  await expect(file.sync()).rejects.toMatchObject(failure);
  file.close();
  await expect(disk.sync("log")).rejects.toMatchObject(failure);
  if (process.platform !== "win32") await expect(disk.syncNames()).rejects.toMatchObject(failure);
});
