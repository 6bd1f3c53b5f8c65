/** What the records file holds, and how a node treats its loss. */
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { SILENT } from "../../../../../src/base/logger.ts";
import { defineCell } from "../../../../../src/collections/collections.ts";
import { createNode } from "../../../../../src/runtime/node/create-node.ts";
import { openDataFolder } from "../../../../../src/runtime/node/disk/data-folder.ts";
import type { CreateNodeOptions } from "../../../../../src/runtime/node/node-options.ts";
import { entriesOf, toLmdb } from "./lmdb-files.ts";

const [RECORDS, LMDB] = ["ringlet.records", "ringlet.mdb"];
const MEMBER = { cluster: { rack: "rack1", tokens: "0", listen: "127.0.0.1:0" } };
const CORRUPT = { code: "DATA_CORRUPT", message: expect.stringContaining(RECORDS) };

function newFolder(): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "ringlet-records-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true }));
  return folder;
}

const start = (data: string, options?: CreateNodeOptions) =>
  createNode({ listen: false, log: SILENT, diskReserve: 4096, data, ...options });

async function addUser(data: string, name: string): Promise<string> {
  await using node = await start(data);
  await node.execute(["ACL", "SETUSER", name]);
  await node.set("key", name);
  return data;
}

async function usersIn(data: string, options?: CreateNodeOptions) {
  await using node = await start(data, options);
  return await node.execute(["ACL", "USERS"], { as: "text" });
}

const copy = (from: string, to: string) =>
  fs.cpSync(from, to, { recursive: true, filter: (path) => !/\.lock-|\.sock$/.test(path) });
const filesIn = (data: string) =>
  fs.readdirSync(data).map((name) => [name, fs.readFileSync(join(data, name), "latin1")]);
const hasLmdb = (data: string) => fs.statSync(join(data, LMDB)).size >= 4096;

it.each([{}, { strict: "all" }])(
  "a standalone node with %j stores users, functions and collections",
  async (options) => {
    const data = newFolder();
    const cell = defineCell<string>({ name: "cell", type: "cell@1" });
    const library = "#!lua name=library\nredis.register_function('f', function() return 7 end)";
    {
      await using node = await start(data, options);
      await node.ready();
      await node.execute(["ACL", "SETUSER", "reader"]);
      await node.execute(["FUNCTION", "LOAD", library]);
      await (await cell.writer(node)).set("long ".repeat(1000));
    }
    expect(hasLmdb(data)).toBe(false);
    await using node = await start(data, options);
    await node.ready();
    expect(await node.execute(["ACL", "USERS"], { as: "text" })).toEqual(["default", "reader"]);
    expect(await node.execute(["FCALL", "f", 0])).toBe(7);
    expect((await cell.writer(node)).value).toBe("long ".repeat(1000));
  },
);

it("a member has a records file, also after a standalone node has failed to start in its directory", async () => {
  const data = newFolder();
  await (await openDataFolder(data, { log: SILENT, hasOthers: false, acceptsLoss: false })).close();
  await (await start(data, MEMBER)).close();
  expect(hasLmdb(data)).toBe(false);
  expect(fs.readdirSync(data)).toContain(RECORDS);
});

it("a member that has others sets a damaged file aside, and uses none of its records", async () => {
  const data = await addUser(newFolder(), "reader");
  const damaged = fs.readFileSync(join(data, RECORDS));
  damaged[damaged.length - 1]! ^= 1;
  fs.writeFileSync(join(data, RECORDS), damaged);
  const folder = await openDataFolder(data, { log: SILENT, hasOthers: true, acceptsLoss: false });
  onTestFinished(folder.close);
  // Only the two copies of the directory's ID remain.
  expect(await entriesOf(folder.persistence)).toHaveLength(2);
  expect(fs.readFileSync(join(data, `${RECORDS}.damaged`))).toEqual(damaged);
});

it("a member refuses the directory of a standalone node, which still opens", async () => {
  const data = await addUser(newFolder(), "reader");
  await expect(start(data, MEMBER)).rejects.toMatchObject({ code: "DATA_FOREIGN" });
  expect(await usersIn(data)).toEqual(["default", "reader"]);
});

it("a backup that is copied over a directory of the other kind opens with its own users", async () => {
  const withLmdb = await toLmdb(await addUser(newFolder(), "old"));
  const withFile = await addUser(newFolder(), "new");
  for (const [first, second, user] of [
    [withLmdb, withFile, "new"],
    [withFile, withLmdb, "old"],
  ] as const) {
    const data = newFolder();
    copy(first, data);
    copy(second, data);
    expect(await usersIn(data)).toEqual(["default", user]);
  }
});

it.each([[[RECORDS]], [[RECORDS, "manifest"]], [[RECORDS, LMDB]]])(
  "a directory without %j is refused, unless the loss is accepted",
  async (names) => {
    const data = await addUser(newFolder(), "reader");
    for (const name of names) fs.rmSync(join(data, name));
    const before = filesIn(data);
    await expect(start(data)).rejects.toMatchObject(CORRUPT);
    expect(filesIn(data)).toEqual(before);
    expect(await usersIn(data, { acceptDataLoss: true })).toEqual(["default"]);
    await using node = await start(data);
    expect(await node.get("key", { as: "text" })).toBe("reader");
    expect(hasLmdb(data)).toBe(false);
  },
);

it("the placeholder is restored if it is missing, or has been saved by an editor", async () => {
  const data = await addUser(newFolder(), "reader");
  const path = join(data, LMDB);
  const placeholder = fs.readFileSync(path);
  for (const spoil of [() => fs.rmSync(path), () => fs.writeFileSync(path, `${placeholder}\r\n`)]) {
    spoil();
    expect(await usersIn(data)).toEqual(["default", "reader"]);
    expect(fs.readFileSync(path)).toEqual(placeholder);
  }
});

it("an older records file is noticed after a shutdown, and after a crash", async () => {
  const [data, crashed] = [newFolder(), newFolder()];
  const node = await start(data);
  const older = fs.readFileSync(join(data, RECORDS));
  await node.execute(["ACL", "SETUSER", "first"]);
  const hasNoted = (transaction: number) =>
    expect
      .poll(() => fs.readFileSync(join(data, "manifest"), "latin1"))
      .toContain(`"transaction":${transaction}`);
  await hasNoted(4);
  // Only the records change now.
  const newer = fs.readFileSync(join(data, RECORDS));
  await node.execute(["ACL", "SETUSER", "second"]);
  await hasNoted(5);
  copy(data, crashed);
  fs.writeFileSync(join(crashed, RECORDS), newer);
  await expect(start(crashed)).rejects.toMatchObject(CORRUPT);
  await node.close();
  fs.writeFileSync(join(data, RECORDS), older);
  await expect(start(data)).rejects.toMatchObject(CORRUPT);
});
