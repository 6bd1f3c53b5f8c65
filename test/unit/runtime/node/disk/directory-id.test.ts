/** A node refuses the records of another directory, and opens every copy of its own directory. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { RingletError } from "../../../../../src/base/errors.ts";
import { SILENT } from "../../../../../src/base/logger.ts";
import { createNode } from "../../../../../src/runtime/node/create-node.ts";
import { openDataFolder } from "../../../../../src/runtime/node/disk/data-folder.ts";
import { DiskFolder } from "../../../../../src/runtime/node/disk/disk-folder.ts";
import type { CreateNodeOptions } from "../../../../../src/runtime/node/node-options.ts";
import { Manifest } from "../../../../../src/store/disk/manifest.ts";
import { AREA } from "../../../../../src/store/persistence.ts";
import { FilePersistence } from "../../../../../src/store/records-file/file-persistence.ts";
import { AT_ONE } from "../../../../system/helpers/levels.ts";
import { toLmdb, writeLmdb } from "./lmdb-files.ts";

const MEMBER = { cluster: { rack: "rack1", tokens: "0", listen: "127.0.0.1:0" } };

function newFolder(): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "ringlet-id-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true, force: true }));
  return folder;
}

const start = (data: string, options?: CreateNodeOptions) =>
  createNode({ listen: false, log: SILENT, diskReserve: 4096, data, ...options });

async function usersIn(data: string, options?: CreateNodeOptions) {
  await using node = await start(data, options);
  await node.ready();
  return await node.execute(["ACL", "USERS"], { as: "text" });
}

function copyOf(from: string, to = newFolder()): string {
  fs.cpSync(from, to, { recursive: true, filter: (path) => !/\.lock-|\.sock$/.test(path) });
  return to;
}

const filesIn = (data: string) =>
  fs.readdirSync(data).map((name) => [name, fs.readFileSync(join(data, name), "latin1")]);
const manifestOf = (data: string) => fs.readFileSync(join(data, "manifest"), "latin1");

describe.each([
  { kind: "a standalone node", options: {} },
  { kind: "a member", options: MEMBER },
])("the records of $kind", ({ options }) => {
  const name = "ringlet.records";
  const FOREIGN = {
    code: "DATA_FOREIGN",
    message: expect.stringContaining(`${name} belongs to another data directory`),
  };

  /** With many writes, the file is not refused merely because it has too few transactions. */
  async function directoryOf(user: string, writes = 1): Promise<string> {
    const data = newFolder();
    await using node = await start(data, options);
    await node.ready();
    for (let i = 0; i < writes; i++) await node.execute(["ACL", "SETUSER", user, `~${i}`]);
    await node.set("key", user);
    return data;
  }

  const replaceRecords = (data: string, other: string) =>
    fs.copyFileSync(join(other, name), join(data, name));

  it("are refused in another directory, or set aside if the loss is accepted", async () => {
    const [data, other] = [await directoryOf("own"), await directoryOf("other", 30)];
    replaceRecords(data, other);
    const before = filesIn(data);
    await expect(start(data, options)).rejects.toMatchObject(FOREIGN);
    expect(filesIn(data)).toEqual(before);

    expect(await usersIn(data, { ...options, acceptDataLoss: true })).toEqual(["default"]);
    expect(fs.readFileSync(join(data, `${name}.damaged`), "latin1")).toContain("other");
    await using node = await start(data, options);
    await node.ready();
    expect(await node.get("key", { as: "text" })).toBe("own");
  });

  it("are refused in a directory whose node has crashed right after its first start", async () => {
    const [data, other] = [newFolder(), await directoryOf("other", 30)];
    const node = await start(data, options);
    const crashed = copyOf(data);
    await node.close();
    replaceRecords(crashed, other);
    await expect(start(crashed, options)).rejects.toMatchObject(FOREIGN);
  });

  it("open in a copy, after a move, and as a backup that is copied over another directory", async () => {
    const data = await directoryOf("own");
    const [copy, restored] = [copyOf(data), copyOf(data, await directoryOf("other"))];
    const moved = join(newFolder(), "moved");
    fs.renameSync(data, moved);
    for (const folder of [copy, restored, moved]) {
      expect(await usersIn(folder, options)).toEqual(["default", "own"]);
    }
  });

  it("open after a release without IDs has replaced them, and are then checked again", async () => {
    const [data, other] = [await directoryOf("own"), await directoryOf("other", 30)];
    // Such a release rewrites the manifest's section on the records.
    const disk = new DiskFolder(data);
    disk.records = () => 1;
    await new Manifest(disk).save({});
    replaceRecords(data, other);
    expect(await usersIn(data, options)).toEqual(["default", "other"]);
    replaceRecords(data, await directoryOf("third", 60));
    await expect(start(data, options)).rejects.toMatchObject(FOREIGN);
  });
});

it("an existing directory gets its ID while the node runs, and refuses records without one", async () => {
  const [data, other] = [newFolder(), newFolder()];
  for (const folder of [data, other]) await writeLmdb(folder, []);
  const records = await openDataFolder(other, {
    log: SILENT,
    hasOthers: false,
    acceptsLoss: false,
  });
  for (let i = 0; i < 30; i++) {
    const change = { kind: "put", key: Uint8Array.of(1), value: Uint8Array.of(i) } as const;
    await records.persistence.write([change], false);
  }
  await records.close();
  await using _node = await start(data);
  await expect.poll(() => manifestOf(data)).toContain("directoryId");
  const crashed = copyOf(data);
  fs.copyFileSync(join(other, "ringlet.records"), join(crashed, "ringlet.records"));
  await expect(start(crashed)).rejects.toMatchObject({ code: "DATA_FOREIGN" });
});

it.each([0xfd, 0xfe])("a member starts with a flipped bit in copy %i of its ID", async (last) => {
  const data = newFolder();
  await usersIn(data, MEMBER);
  const value = Buffer.from(/"directoryId":"(\w+)"/.exec(manifestOf(data))![1]!);
  value[0]! ^= 1;
  await writeLmdb(await toLmdb(data), [[{ key: Uint8Array.of(AREA.identity, last), value }]]);
  expect(await usersIn(data, MEMBER)).toEqual(["default"]);
});

it("a node starts if the disk has no space for the ID, and stores it at the next start", async () => {
  const data = newFolder();
  const { write } = FilePersistence.prototype;
  const spy = vi.spyOn(FilePersistence.prototype, "write");
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: FilePersistence, changes) {
    const hasId = changes.some((change) => change.kind === "put" && change.key[1] === 0xfe);
    if (hasId) throw new RingletError("DISK_FULL", "the disk is full");
    await write.call(this, changes);
  });
  expect(await usersIn(data)).toEqual(["default"]);
  expect(manifestOf(data)).not.toContain("directoryId");
  spy.mockRestore();
  await usersIn(data);
  expect(manifestOf(data)).toContain("directoryId");
});

it("a member whose records are missing recovers them from the others, and starts again", async () => {
  const data = newFolder();
  const seeds = ["127.0.0.1:1:rack2:dc:0"];
  const options = { ...AT_ONE, cluster: { ...MEMBER.cluster, datacenter: "dc", seeds } };
  await (await start(data, options)).close();
  const [id] = /"directoryId":"\w+"/.exec(manifestOf(data))!;
  fs.rmSync(join(data, "ringlet.records"));
  for (const _ of [1, 2]) await (await start(data, options)).close();
  expect(manifestOf(data)).toContain(id);
});
