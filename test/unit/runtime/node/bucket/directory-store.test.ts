import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { openBucket } from "../../../../../src/runtime/node/bucket/open-bucket.ts";
import { bytes, testStoreContract } from "../../../../system/bucket/store-contract.ts";

function freshPath(name = "bucket"): string {
  const folder = fs.mkdtempSync(join(tmpdir(), "ringlet-bucket-"));
  onTestFinished(() => fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 }));
  return join(folder, name);
}

const open = async (path: string, mustExist = false) =>
  (await openBucket({ url: `file://${path}`, environment: {}, mustExist })).store;

const MISSING = { code: "BUCKET_MISSING" };

testStoreContract(async (_, prefix) => ({ url: `file://${freshPath(prefix)}`, environment: {} }));

it("creates the directory, but not its parent", async () => {
  const parent = freshPath();
  const store = await open(join(parent, "inner"));
  await expect(store.list("")).rejects.toThrow(`there is no directory ${parent}`);
  fs.mkdirSync(parent);
  expect(await store.list("")).toEqual([]);
});

it("with mustExist, refuses a missing directory, and reads a copy without changing it", async () => {
  const path = freshPath();
  const store = await open(path, true);
  await expect(store.get("ask")).rejects.toMatchObject(MISSING);
  fs.mkdirSync(path);
  fs.writeFileSync(join(path, "ask"), "a");
  expect(await store.get("ask")).toEqual(bytes("a"));
  expect(fs.readdirSync(path)).toEqual(["ask"]);
  await expect((await open(join(path, "ask"))).list("")).rejects.toThrow("is a file");
});

it.for(["deleted", "unmounted", "replaced"])("fails while the directory is %s", async (how) => {
  const path = freshPath();
  const store = await open(path);
  await store.create("log/1", bytes("a"));
  fs.renameSync(path, `${path}.away`);
  if (how === "unmounted") fs.mkdirSync(path);
  if (how === "replaced") await (await open(path)).list("");
  await expect(store.get("log/1")).rejects.toMatchObject(MISSING);
  await expect(store.list("log/")).rejects.toMatchObject(MISSING);
  await expect(store.create("log/1", bytes("b"))).rejects.toMatchObject(MISSING);
  await expect(store.delete("log/1")).rejects.toMatchObject(MISSING);
  expect(fs.existsSync(join(path, "log"))).toBe(false);
  fs.rmSync(path, { recursive: true, force: true });
  fs.renameSync(`${path}.away`, path);
  expect(await store.get("log/1")).toEqual(bytes("a"));
});

it("removes its own old temporary files and empty snapshot directories", async () => {
  const path = freshPath();
  await (await open(path)).create("snapshots/1/0", bytes("a"));
  const [old, recent] = [randomUUID(), randomUUID()];
  for (const name of [old, recent, "notes.txt"]) fs.writeFileSync(join(path, ".tmp", name), "");
  for (const name of [old, "notes.txt"]) fs.utimesSync(join(path, ".tmp", name), 1000, 1000);
  const store = await open(path);
  await store.delete("snapshots/1/0");
  expect(await store.list("")).toEqual([]);
  expect(fs.readdirSync(join(path, ".tmp")).sort()).toEqual([recent, "notes.txt"]);
  expect(fs.readdirSync(join(path, "snapshots"))).toEqual([]);
});

it("lists past empty directories, and a foreign file with the name of a directory", async () => {
  const path = freshPath();
  const store = await open(path);
  await store.put("log", bytes("a"));
  for (let at = 10; at < 30; at++) fs.mkdirSync(join(path, `${at}`));
  for (const name of ["a/b", "a-b", "a0"]) await store.put(name, bytes("a"));
  expect(await store.list("log/")).toEqual([]);
  const names = async (options: object) => (await store.list("", options)).map(({ name }) => name);
  expect(await names({ limit: 3 })).toEqual(["a-b", "a/b", "a0"]);
  expect(await names({ after: "a/a", limit: 1 })).toEqual(["a/b"]);
  expect(await names({ after: "a/b" })).toEqual(["a0", "log"]);
});

it.for([
  ["ENOTSUP", "BUCKET_UNSUPPORTED", "cannot create hard links"],
  ["EACCES", "BUCKET_DENIED", "Allow this process"],
  ["ENOSPC", "BUCKET_UNAVAILABLE", "Free some space"],
])("explains %s, and leaves no file", async ([given, code, text]) => {
  const path = freshPath();
  const store = await open(path);
  await store.list("");
  vi.spyOn(fs.promises, "link").mockRejectedValue(Object.assign(new Error(), { code: given }));
  const message = expect.stringContaining(text);
  await expect(store.create("ask", bytes("a"))).rejects.toMatchObject({ code, message });
  expect(fs.readdirSync(join(path, ".tmp"))).toEqual([]);
});
