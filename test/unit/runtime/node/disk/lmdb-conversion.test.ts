/** The conversion of an LMDB database loses nothing, and a refused start leaves the database in use. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../../../src/base/logger.ts";
import { createNode } from "../../../../../src/runtime/node/create-node.ts";
import { openDataFolder } from "../../../../../src/runtime/node/disk/data-folder.ts";
import { DiskFolder } from "../../../../../src/runtime/node/disk/disk-folder.ts";
import { isDataFolder, LMDB_FILE } from "../../../../../src/runtime/node/disk/placeholder.ts";
import { openRecordsFile } from "../../../../../src/runtime/node/disk/records-file.ts";
import { manifestLine, readManifest } from "../../../../../src/store/disk/manifest.ts";
import { AREA } from "../../../../../src/store/persistence.ts";
import { RECORDS_FILE } from "../../../../../src/store/records-file/record-entries.ts";
import { entriesOf, toLmdb, writeLmdb } from "./lmdb-files.ts";
import { directorySyncs, traceSyncs } from "./sync-trace.ts";

const ENTRIES = [
  { key: Uint8Array.of(AREA.users), value: Uint8Array.of(1, 2, 3) },
  { key: Uint8Array.of(AREA.hints, 1), value: new Uint8Array(5000).fill(7) },
  { key: Uint8Array.of(AREA.groups, 1), value: new Uint8Array(0) },
];
const ADDED = { key: Uint8Array.of(AREA.groups, 2), value: Uint8Array.of(4) };
const OPTIONS = { log: SILENT, hasOthers: false, acceptsLoss: false };

function newFolder(): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "ringlet-conversion-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  return folder;
}

async function oldFolder(hasManifest = true, folder = newFolder()): Promise<string> {
  await writeLmdb(folder, [ENTRIES]);
  const manifest = manifestLine({ records: { transaction: 1 } });
  if (hasManifest) fs.writeFileSync(join(folder, "manifest"), manifest);
  return folder;
}

const filesIn = (folder: string) =>
  Object.fromEntries(
    fs.readdirSync(folder).map((name) => [name, fs.readFileSync(join(folder, name), "latin1")]),
  );

function openRecords(folder: string) {
  const disk = new DiskFolder(folder);
  const options = { log: SILENT, isBackedUp: false, acceptsLoss: false, closed: async () => {} };
  return openRecordsFile(disk, readManifest(disk), options);
}

const CALLS = [
  ...["openSync", "readSync", "writeSync", "ftruncateSync", "renameSync", "rmSync"],
  ...["readdirSync", "statSync", "statfsSync", "fsync", "fdatasync"],
] as const;

/** Makes the file calls fail for which `faults.fails` returns true. Syncs take no time. */
function interceptCalls() {
  const faults = { fails: (): boolean => false, code: "EIO" };
  for (const name of CALLS) {
    const real = fs[name] as (...args: unknown[]) => unknown;
    vi.spyOn(fs, name).mockImplementation((...args: unknown[]) => {
      const { code } = faults;
      const error = faults.fails() ? Object.assign(new Error(code), { code }) : null;
      if (name.endsWith("sync")) return queueMicrotask(() => args[1](error));
      if (error !== null) throw error;
      return real(...args);
    });
  }
  syncBuiltinESMExports();
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  return faults;
}

describe.each([
  ["with a manifest", true],
  ["without a manifest", false],
])("a directory %s", (_, hasManifest) => {
  it.each([
    ["a failure", "succeeds"],
    ["a kill", "succeeds"],
    ["a kill", "is refused"],
  ])("loses nothing through %s at any file call of a start that %s", async (fault, outcome) => {
    const folder = await oldFolder(hasManifest);
    const original = filesIn(folder);
    const faults = interceptCalls();
    let [failing, calls] = [0, 0];
    for (; failing <= calls; failing++) {
      for (const name of fs.readdirSync(folder)) fs.rmSync(join(folder, name));
      for (const [name, text] of Object.entries(original)) {
        fs.writeFileSync(join(folder, name), text, "latin1");
      }
      let isAcknowledged = false;
      const start = async () => {
        const { persistence, begun } = await openRecords(folder);
        try {
          if (outcome === "is refused") return;
          await persistence.write([{ kind: "put", ...ADDED }], true);
          isAcknowledged = true;
          begun();
        } finally {
          await persistence.close();
        }
      };
      calls = 0;
      // No call of a killed process has an effect.
      faults.fails = () => (fault === "a kill" ? calls++ >= failing : calls++ === failing);
      await start().catch(() => {});
      faults.fails = () => false;

      expect(isDataFolder(folder), `call ${failing}`).toBe(true);
      const { persistence, begun } = await openRecords(folder);
      const entries = await entriesOf(persistence);
      begun();
      await persistence.close();
      const hasAdded = isAcknowledged || entries.length > ENTRIES.length;
      expect(entries, `call ${failing}`).toEqual(hasAdded ? [...ENTRIES, ADDED] : ENTRIES);
      const names = fs.readdirSync(folder).filter((name) => name.startsWith(LMDB_FILE));
      expect(names).toEqual([LMDB_FILE]);
      expect(fs.statSync(join(folder, LMDB_FILE)).size).toBeLessThan(4096);
    }
    expect(failing).toBeGreaterThan(50);
  });

  it("syncs each step before the next, so that a power failure is like a kill", async () => {
    const { folder, take } = await traceSyncs();
    await oldFolder(hasManifest, folder);
    const replaced = (name: string) => [
      `sync ${name}.new`,
      `publish ${name}`,
      ...directorySyncs("."),
    ];
    const manifest = hasManifest ? replaced("manifest") : [];
    const { persistence } = await openRecords(folder);
    expect(take()).toEqual([
      ...replaced(RECORDS_FILE),
      ...manifest,
      `sync ${RECORDS_FILE}`,
      ...directorySyncs("."),
      `publish ${LMDB_FILE}.converted`,
      ...replaced(LMDB_FILE),
    ]);
    await persistence.close();
    expect(take()).toEqual([`publish ${LMDB_FILE}`, ...directorySyncs("."), ...manifest]);
  });

  it("is unchanged if the disk becomes full at any write", async () => {
    const folder = await oldFolder(hasManifest);
    const before = filesIn(folder);
    const faults = interceptCalls();
    const writes = vi.mocked(fs.writeSync);
    const { persistence } = await openRecords(folder);
    const count = writes.mock.calls.length;
    await persistence.close();
    expect(count).toBeGreaterThan(4);
    faults.code = "ENOSPC";
    for (let failing = 1; failing <= count; failing++) {
      writes.mockClear();
      faults.fails = () => {
        if (writes.mock.calls.length < failing) return false;
        faults.fails = () => false;
        return true;
      };
      await expect(openRecords(folder)).rejects.toThrow("MB of free disk space");
      expect(filesIn(folder)).toEqual(before);
    }
  });
});

it("without enough free space, nothing is written, and the error names the space", async () => {
  const folder = await oldFolder();
  await writeLmdb(folder, [[{ key: ADDED.key, value: new Uint8Array(2 ** 20) }]]);
  const before = filesIn(folder);
  const free = vi.spyOn(DiskFolder.prototype, "freeBytes").mockReturnValue(2 ** 20);
  await expect(openDataFolder(folder, OPTIONS)).rejects.toMatchObject({
    code: "DISK_FULL",
    message: expect.stringContaining("needs 2 MB of free disk space; nothing was changed"),
  });
  expect(filesIn(folder)).toEqual(before);
  free.mockReturnValue(2 * 2 ** 20);
  await (await openDataFolder(folder, OPTIONS)).close();
});

it("a start that is refused after the conversion changes nothing", async () => {
  const data = newFolder();
  const options = { listen: false, log: SILENT, diskReserve: 4096, data } as const;
  const cluster = { rack: "rack1", tokens: "0", listen: "127.0.0.1:0" };
  await (await createNode({ ...options, cluster })).close();
  const before = filesIn(await toLmdb(data));
  await expect(createNode(options)).rejects.toMatchObject({ code: "DATA_FOREIGN" });
  expect(filesIn(data)).toEqual(before);
});

it("a start that fails after it has written a record retains that record", async () => {
  const folder = await oldFolder();
  const { persistence } = await openRecords(folder);
  await persistence.write([{ kind: "put", ...ADDED }], true);
  await persistence.close();
  const again = await openRecords(folder);
  onTestFinished(() => again.persistence.close());
  expect(await entriesOf(again.persistence)).toEqual([...ENTRIES, ADDED]);
});

it("the records file of an interrupted conversion does not hide later writes to the database", async () => {
  const folder = await oldFolder();
  const first = await openRecords(folder);
  const stale = fs.readFileSync(join(folder, RECORDS_FILE));
  await first.persistence.close();
  fs.writeFileSync(join(folder, RECORDS_FILE), stale);
  await writeLmdb(folder, [[ADDED]]);
  const { persistence } = await openRecords(folder);
  onTestFinished(() => persistence.close());
  expect(await entriesOf(persistence)).toEqual([...ENTRIES, ADDED]);
});

it("an empty database file of a first start is no damage", async () => {
  const folder = newFolder();
  fs.writeFileSync(join(folder, LMDB_FILE), "");
  const { persistence } = await openRecords(folder);
  onTestFinished(() => persistence.close());
  expect(await entriesOf(persistence)).toEqual([]);
});

describe("a damaged database", () => {
  const DAMAGES: Record<string, (path: string) => void> = {
    "is truncated": (path) => fs.truncateSync(path, 8192),
    "is empty": (path) => fs.truncateSync(path, 0),
    "has no LMDB header": (path) => fs.writeFileSync(path, "not a database ".repeat(1000)),
    "should have at least 9": (path) =>
      fs.writeFileSync(join(path, "../manifest"), manifestLine({ records: { transaction: 9 } })),
  };

  it.each(Object.keys(DAMAGES))("is refused unchanged, with advice: %s", async (what) => {
    const folder = await oldFolder();
    DAMAGES[what]!(join(folder, LMDB_FILE));
    const before = filesIn(folder);
    for (const hasOthers of [false, true]) {
      const advice = hasOthers ? `move ${LMDB_FILE} out` : "--accept-data-loss yes";
      await expect(openDataFolder(folder, { ...OPTIONS, hasOthers })).rejects.toThrow(
        new RegExp(`${LMDB_FILE} .*${what}; nothing was changed.*${advice}`),
      );
      expect(filesIn(folder)).toEqual(before);
    }
  });

  it("can be moved away from a member that has others, but not from another node", async () => {
    const folder = await oldFolder();
    fs.rmSync(join(folder, LMDB_FILE));
    await expect(openDataFolder(folder, OPTIONS)).rejects.toThrow(`${LMDB_FILE} is missing`);
    const data = await openDataFolder(folder, { ...OPTIONS, hasOthers: true });
    onTestFinished(data.close);
    expect(await data.persistence.get(ENTRIES[0]!.key)).toBeUndefined();
  });

  it("is salvaged and set aside if the loss is accepted", async () => {
    const folder = await oldFolder();
    DAMAGES["should have at least 9"]!(join(folder, LMDB_FILE));
    const damaged = filesIn(folder)[LMDB_FILE];
    await (await openDataFolder(folder, { ...OPTIONS, acceptsLoss: true })).close();
    const { persistence, begun } = await openRecords(folder);
    onTestFinished(() => persistence.close());
    begun();
    expect(await entriesOf(persistence)).toEqual(ENTRIES);
    expect(filesIn(folder)[`${LMDB_FILE}.damaged`]).toBe(damaged);
  });
});
