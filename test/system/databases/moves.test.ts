// Exports, imports and comparisons of databases above 15.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { breadth } from "../../breadth.ts";
import { serveHere, serveInProcess } from "../helpers/in-process.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { logOf, runSnapshot } from "../migration/servers.ts";
import { fileOf } from "../native-snapshot/import-rig.ts";
import { expectContents, fill, run, start } from "./nodes.ts";

const CHANNEL = { entropyListen: "127.0.0.1:0", entropyAllowPlain: true };
const PLAIN = ["--entropy-allow-plain", "yes"];
const ALL = { ...CHANNEL, databases: 256 };

const addressOf = ({ address }: Node) => `127.0.0.1:${address.port}`;
const exportFrom = (node: Node, path: string) =>
  runSnapshot("export", path, "--node", addressOf(node), ...(path.endsWith(".rdb") ? [] : PLAIN));
const importInto = (node: Node, path: string) =>
  path.endsWith(".rdb")
    ? runSnapshot("import", path, "--node", addressOf(node))
    : runSnapshot("import", path, "--to", `127.0.0.1:${node.entropyAddress!.port}`, ...PLAIN);

const STRICT = { strict: "all" };
const WAYS = [
  { file: "dump.rdb", from: STRICT, to: {} },
  { file: "records.snapshot", from: {}, to: STRICT },
];
const MORE_WAYS = [
  { file: "dump.rdb", from: {}, to: STRICT },
  { file: "records.snapshot", from: STRICT, to: {} },
  { file: "commands.snapshot", from: { entropyFormat: "commands" }, to: STRICT },
] as const;

it.each(breadth(WAYS, [...WAYS, ...MORE_WAYS]))(
  "$file moves all types from $from to $to, and changes no node with too few databases",
  async ({ file, from, to }) => {
    const path = join(temporaryFolder(), file);
    const [source] = await start(1, { ...ALL, ...from });
    const contents = await fill(source!.address);
    await run(source!.address, "select 130; ft.create i schema t tag");
    expect(await exportFrom(source!, path)).toContain(`verified ${contents.size} keys`);

    const [small] = await start(1, { ...ALL, ...to, databases: 200 });
    await expect(importInto(small!, path)).rejects.toThrow(/database 255.*--databases 256/);
    expect((await run(small!.address, "info keyspace"))[0]).not.toContain("keys=");

    const [target] = await start(1, { ...ALL, ...to });
    await importInto(target!, path);
    await expectContents(target!.address, contents);
    if (!file.endsWith(".rdb")) return;
    const compare = () => runInProcess(["compare", addressOf(source!), addressOf(target!)]);
    expect(await compare()).toMatchObject({ code: 0 });
    await run(target!.address, "select 255; append string !; select 130; ft.dropindex i");
    expect((await compare()).stdout).toMatch(/^(?=.*\b255\b)(?=.*\b130\b)/s);
  },
);

it("a ring refuses a snapshot with a higher database", async () => {
  const path = join(temporaryFolder(), "records.snapshot");
  const [source] = await start(1, ALL);
  await run(source!.address, "set low v; select 25; sadd high a");
  await exportFrom(source!, path);
  const [member] = await start(2, CHANNEL);
  await expect(importInto(member!, path)).rejects.toThrow(/database 25, and the node has 16/);
  expect(await run(member!.address, "dbsize; select 9; dbsize")).toEqual([":0", "+OK", ":0"]);
});

it("an import asks before its FLUSHALL deletes the keys of a higher database", async () => {
  const [node] = await start(1, { ...CHANNEL, databases: 64 });
  await run(node!.address, "set low v; select 63; set high v");
  const file = await fileOf([loadCodec().writeRequest(["FLUSHALL"])]);
  await expect(importInto(node!, file)).rejects.toThrow(/WOULD_DELETE.* delete 2 keys/);
});

it("a snapshot has the new version only while a higher database has keys", async () => {
  const folder = temporaryFolder();
  const [node] = await start(1, ALL);
  const versionAfter = async (script: string) => {
    const path = join(folder, `${script.length}.snapshot`);
    await run(node!.address, `set low v; select 201; ${script}`);
    await exportFrom(node!, path);
    const bytes = readFileSync(path);
    return bytes[bytes.indexOf("RINGLET") + 7];
  };
  expect([await versionAfter("set k v"), await versionAfter("del k")]).toEqual([6, 4]);
});

it("a node saves, and starts from, the files of Redis", async () => {
  const dir = temporaryFolder();
  const aof = join(dir, "log.aof");
  writeFileSync(aof, logOf("SELECT 201", "SET k v", "SWAPDB 201 40"));
  const flags = ["--dir", dir, "--databases", "64"];
  const first = await serveInProcess({ flags: [...flags, "--data", join(dir, "first")] });
  await runSnapshot("import", aof, "--node", `127.0.0.1:${first.port}`);
  expect(await run(first, "save")).toEqual(["+OK"]);
  await first.stop();
  const copy = temporaryFolder();
  writeFileSync(join(copy, "dump.rdb"), readFileSync(join(dir, "dump.rdb")));
  await expect(serveHere({ flags: ["--dir", copy] })).rejects.toThrow(/--databases 41/);
  const second = await serveInProcess({ flags: ["--dir", copy, "--databases", "41"] });
  expect(await run(second, "select 40; get k")).toEqual(["+OK", "$1 v"]);
});

it("an import counts the memory of each database's index", async () => {
  const [source] = await start(1, ALL);
  await run(
    source!.address,
    Array.from({ length: 256 }, (_, at) => `select ${at}; set k v`).join("; "),
  );
  const [target] = await start(1, { ...ALL, ceilingBytes: "24mb" });
  for (const file of ["dump.rdb", "records.snapshot"]) {
    const path = join(temporaryFolder(), file);
    await exportFrom(source!, path);
    await expect(importInto(target!, path)).rejects.toThrow(/higher --memory-ceiling/);
    expect(await run(target!.address, "dbsize")).toEqual([":0"]);
  }
});
