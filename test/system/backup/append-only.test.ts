/**
 * Tests the layouts of append-only files, and the files that an import refuses. No other server is
 * needed.
 */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { describe, expect, it } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  HOST,
  importInto,
  logOf,
  runLines,
  runSnapshot,
  startStandalone,
} from "../migration/servers.ts";

type Files = Readonly<Record<string, string | Uint8Array>>;

/** Writes files to a new folder. Text has one character for each byte. */
function folderWith(files: Files): string {
  const folder = temporaryFolder();
  for (const [name, data] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), data, "latin1");
  }
  return folder;
}

const PAST = 1_000_000_000_000;
const FUTURE = 4_000_000_000_000;
const past = Buffer.from(new BigInt64Array([BigInt(PAST)]).buffer).toString("latin1");
/** An RDB file without a checksum: changed=old, deleted=old, and saved=old, which has expired. */
const BASE = `REDIS0009\xfe\0\0\x07changed\x03old\0\x07deleted\x03old\xfc${past}\0\x05saved\x03old\xff${"\0".repeat(8)}`;
const FIRST = logOf("SELECT 0", "SET changed new", "DEL deleted", "SELECT 1");
const SECOND = `#TS:1700000000\r\n${logOf("PERSIST saved", "MULTI", "SET added new", "EXEC")}`;
const MANIFEST = [
  "file appendonly.aof.2.base.rdb seq 2 type b",
  "file appendonly.aof.1.incr.aof seq 1 type h",
  "file appendonly.aof.2.incr.aof seq 2 type i",
  "file appendonly.aof.3.incr.aof seq 3 type i startoffset 7",
].join("\n");
const FOLDER: Files = {
  "appendonlydir/appendonly.aof.manifest": `${MANIFEST}\n`,
  "appendonlydir/appendonly.aof.2.base.rdb": BASE,
  "appendonlydir/appendonly.aof.1.incr.aof": logOf("SET history old"),
  "appendonlydir/appendonly.aof.2.incr.aof": FIRST,
  "appendonlydir/appendonly.aof.3.incr.aof": SECOND,
};
const SINGLE = BASE + FIRST + logOf("SELECT 0") + SECOND;

const string = (value: string, expiry = -1) => ({ type: "string", expiry: String(expiry), value });
const RESULT = { "0 changed": string("new"), "0 saved": string("old"), "0 added": string("new") };

async function imported(files: Files, path: string) {
  const node = await startStandalone();
  const line = await importInto(node, join(folderWith(files), path));
  return { line, contents: await contentsOf(node) };
}

describe("an import applies all commands", () => {
  const manifest = (text: string) => ({ ...FOLDER, "appendonlydir/appendonly.aof.manifest": text });
  it.each<[string, Files, string]>([
    ["a file with a preamble", { "appendonly.aof": SINGLE }, "appendonly.aof"],
    ["the same under another name", { "dump.rdb": SINGLE }, "dump.rdb"],
    ["the same with gzip", { "a.gz": gzipSync(Buffer.from(SINGLE, "latin1")) }, "a.gz"],
    ["the directory of that file", { "appendonly.aof": SINGLE, "dump.rdb": BASE }, "."],
    ["a folder", FOLDER, "appendonlydir"],
    ["the parent of the folder", { ...FOLDER, "dump.rdb": BASE }, "."],
    ["the manifest", FOLDER, "appendonlydir/appendonly.aof.manifest"],
    ["the base", FOLDER, "appendonlydir/appendonly.aof.2.base.rdb"],
    ["an incremental file", FOLDER, "appendonlydir/appendonly.aof.2.incr.aof"],
    [
      "an edited manifest",
      manifest(`\xef\xbb\xbf# copied\r\n\r\n${MANIFEST.replaceAll("\n", " \r\n")}`),
      "appendonlydir",
    ],
    [
      "a quoted name",
      { "my aof.manifest": 'file "my aof" seq 1 type b\n', "my aof": SINGLE },
      "my aof",
    ],
  ])("of %s", async (_, files, path) => {
    expect((await imported(files, path)).contents).toEqual(RESULT);
  });

  it("of the folder that a symbolic link to its base file points into", async () => {
    const folder = folderWith(FOLDER);
    symlinkSync(join(folder, "appendonlydir/appendonly.aof.2.base.rdb"), join(folder, "link.rdb"));
    const node = await startStandalone();
    await importInto(node, join(folder, "link.rdb"));
    expect(await contentsOf(node)).toEqual(RESULT);
  });
});

it("nothing expires before the last command", async () => {
  const aof = logOf(
    ...[`SET counter 5 PXAT ${PAST}`, "INCR counter"],
    ...["RPUSH list a", `PEXPIREAT list ${PAST}`, "RPUSH list b", `PEXPIREAT list ${FUTURE} GT`],
    ...[`SET source v PXAT ${PAST}`, "APPEND source w", "BITOP OR copy source"],
    ...["HSET hash a 1 b 2", `HPEXPIREAT hash ${PAST} FIELDS 2 a b`, "HPERSIST hash FIELDS 1 a"],
    `HSETEX gone PXAT ${PAST} FIELDS 1 a 1`,
  );
  const { line, contents } = await imported({ "a.aof": aof }, "a.aof");
  expect(contents).toEqual({
    "0 list": { type: "list", expiry: String(FUTURE), value: ["a", "b"] },
    "0 copy": string("vw"),
    "0 hash": { type: "hash", expiry: "-1", value: ["a 1 -1"] },
  });
  expect(line).toMatch(/^imported 3 keys .*; 3 had expired; verified 3 keys$/);
});

it("scripts run, and relative expiry times count from the import", async () => {
  const script = "redis.call('INCR','n');redis.call('EXPIRE','n',5000)";
  const aof = logOf(`SET n 1 PXAT ${PAST}`, `EVAL ${script} 0`, "SETEX s 5000 v");
  const before = Date.now();
  const { contents } = await imported({ "a.aof": aof }, "a.aof");
  expect(contents).toMatchObject({ "0 n": { value: "2" }, "0 s": { value: "v" } });
  for (const { expiry } of Object.values(contents) as { expiry: string }[]) {
    expect(Number(expiry)).toBeGreaterThanOrEqual(before + 5_000_000);
  }
});

it("FLUSHALL and SWAPDB in the file do not touch other keys of the node", async () => {
  const node = await startStandalone();
  await runLines(node, "SET other 1");
  const aof = logOf("SET flushed 1", "FLUSHALL", "SET swapped 1", "SWAPDB 0 3");
  await importInto(node, join(folderWith({ "a.aof": aof }), "a.aof"));
  expect(await contentsOf(node)).toEqual({ "0 other": string("1"), "3 swapped": string("1") });
});

it("a truncated file is reported, and its complete commands and transactions are imported", async () => {
  const [set, transaction] = [logOf("SET b 1"), logOf("MULTI", "SET c 1", "SET d 1", "EXEC")];
  const node = await startStandalone();
  const path = join(temporaryFolder(), "a.aof");
  const tail = set + transaction;
  for (const length of [1, 3, 9, set.length - 1, set.length, set.length + 15, tail.length - 1]) {
    writeFileSync(path, logOf("SET a 1") + tail.slice(0, length));
    await node.client.flushall();
    const line = await importInto(node, path);
    const ignored = length < set.length ? length : length - set.length;
    expect(/truncated: its last (\d+) bytes/.exec(line)?.[1] ?? "0").toBe(String(ignored));
    expect((await node.client.keys("*")).sort()).toEqual(length < set.length ? ["a"] : ["a", "b"]);
  }
});

describe("nothing is imported", () => {
  const single = (tail: string) => ({ "a.aof": logOf("SET a 1") + tail });
  const changed = (name: string, data: string) => ({ ...FOLDER, [`appendonlydir/${name}`]: data });
  const without = (name: string) =>
    Object.fromEntries(Object.entries(FOLDER).filter(([path]) => !path.endsWith(name)));
  it.each<[string, Files, string, RegExp]>([
    ["a module's command", single(logOf("CF.ADD doc 1")), "a.aof", /CF.ADD "doc" at byte 27/],
    ["a command that fails", single(logOf("LPUSH a 1")), "a.aof", /AOF_UNSUPPORTED.*WRONGTYPE/],
    ["a blocking command", single(logOf("BLPOP q 0")), "a.aof", /AOF_UNKNOWN_COMMAND/],
    ["an administrative command", single(logOf("SHUTDOWN")), "a.aof", /AOF_UNKNOWN_COMMAND/],
    ["database 256", single(logOf("SELECT 256", "SET b 1")), "a.aof", /databases 0 to 255/],
    ["an EXEC without MULTI", single(logOf("EXEC")), "a.aof", /AOF_BROKEN.*out of place/],
    ["zeros in the middle", single(`\0\0\0${FIRST}`), "a.aof", /AOF_BROKEN.*byte 27/],
    ["changed line ends", { "a.aof": FIRST.replaceAll("\r", "") }, "a.aof", /as a binary file/],
    ["garbage after RDB data", { "a.rdb": BASE + BASE }, "a.rdb", /follows the RDB data/],
    ["a missing part", without("3.incr.aof"), ".", /AOF_INCOMPLETE.*3.incr.aof/],
    ["a missing manifest", without("manifest"), "appendonlydir", /AOF_INCOMPLETE/],
    [
      "a base without its manifest",
      without("manifest"),
      "appendonlydir/appendonly.aof.2.base.rdb",
      /AOF_INCOMPLETE/,
    ],
    ["a history file", FOLDER, "appendonlydir/appendonly.aof.1.incr.aof", /AOF_INCOMPLETE/],
    [
      "a truncated part before the last",
      changed("appendonly.aof.2.incr.aof", FIRST.slice(0, -1)),
      ".",
      /in appendonly.aof.2.incr.aof, it is truncated/,
    ],
    ["a truncated base", changed("appendonly.aof.2.base.rdb", BASE.slice(0, -12)), ".", /cut off/],
    [
      "a truncated manifest",
      changed("appendonly.aof.manifest", MANIFEST.slice(0, -21)),
      ".",
      /invalid in line 4/,
    ],
    [
      "a path in the manifest",
      changed("appendonly.aof.manifest", "file ../a seq 1 type b\n"),
      ".",
      /cannot be a path/,
    ],
    [
      "two folders",
      { ...FOLDER, "copy/appendonly.aof.manifest": MANIFEST },
      ".",
      /import .*appendonlydir.* or .*copy/,
    ],
  ])("with %s", async (_, files, path, reason) => {
    const node = await startStandalone();
    await expect(importInto(node, join(folderWith(files), path))).rejects.toThrow(reason);
    expect(await contentsOf(node)).toEqual({});
  });
});

it("the entropy channel gets the result of a folder, with its deletions", async () => {
  await using node = await createNode({
    listen: `${HOST}:0`,
    entropyListen: `${HOST}:0`,
    entropyAllowPlain: true,
  });
  const endpoint = connect(node.address.port);
  await runLines(endpoint, "SET deleted 1", "RPUSH changed a", "SET other 1");
  const to = ["--to", `${HOST}:${node.entropyAddress!.port}`, "--entropy-allow-plain", "yes"];
  await runSnapshot("import", folderWith(FOLDER), ...to);
  expect(await contentsOf(endpoint)).toEqual({ ...RESULT, "0 other": string("1") });
});

describe.each(["redis-8.8", "valkey-9.1"])("the files that %s has written", (name) => {
  const fixture = new URL(`../../fixtures/${name}-files.json`, import.meta.url);
  const { files, contents } = JSON.parse(readFileSync(fixture, "utf8"));
  const decoded = Object.entries<string>(files).map(([path, data]) => [path, atob(data)]);

  it.each(["appendonlydir", "dump.rdb"])("have the server's data in %s", async (path) => {
    expect((await imported(Object.fromEntries(decoded), path)).contents).toEqual(contents);
  });
});
