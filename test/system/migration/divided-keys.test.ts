/** Backups, imports and migrations through one address of a cluster that divides its keys by slot. */
import { readdirSync, writeFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { replay } from "../../../src/backup/aof/replay.ts";
import { StagingNode } from "../../../src/backup/aof/staging-node.ts";
import { MARKER_KEY } from "../../../src/backup/migration-marker.ts";
import { Progress } from "../../../src/backup/progress.ts";
import { openSource } from "../../../src/backup/rdb/import-source.ts";
import { TYPE } from "../../../src/rdb/value-types.ts";
import { loadCodec } from "../../../src/runtime/node/wasm/whole-codec.ts";
import { breadth } from "../../breadth.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { contentsOf } from "./contents.ts";
import { DIVISIONS, KEYS, NATIVE, startDivided } from "./divided-cluster.ts";
import {
  askMigration,
  expectSameData,
  FOLLOWING,
  moreWrites,
  startLoad,
  startMigration,
  startSource,
} from "./migration.ts";
import {
  type Endpoint,
  exportFrom,
  importInto,
  runLines,
  runSnapshot,
  startStandalone,
} from "./servers.ts";

/** Writes whose keys are in different slots. */
const SPANNING = [
  "MSET w_x 3 w_y 1 w_z 2",
  "MSETNX one 1 two 2",
  "RPUSH from x y z",
  "SORT from BY w_* GET w_* GET # STORE sorted",
  "RPOPLPUSH from to",
  "LMOVE from to left right",
  "PEXPIRE to 9000000",
  "RENAME to renamed",
  "COPY renamed copied DB 2",
  "SADD set a b",
  "SMOVE set other a",
  "SUNIONSTORE other other set",
  "BITOP OR bits w_x w_y",
  "DEL one w_z",
];

it("warns if the user of an export may not read the marker of a migration", async () => {
  const node = await startStandalone();
  await runLines(node, "ACL SETUSER backup on >secret +@all -hgetall ~*", "SET app:1 a");
  const file = `${temporaryFolder()}/dump.rdb`;
  expect(await exportFrom(node, file)).not.toContain("warning");
  await runLines(node, `HSET ${MARKER_KEY} id 1 state following`);
  const url = `redis://backup:secret@127.0.0.1:${node.port}`;
  expect(await runSnapshot("export", file, "--node", url)).toContain(
    `warning: the key ${MARKER_KEY} could not be read (NOPERM)`,
  );
});

describe.for(DIVISIONS)("%s", ([, options]) => {
  it("exports nothing while a migration has shifted the expiry times", async () => {
    const { first, second } = await startDivided(options);
    const folder = temporaryFolder();
    const attempts = [first, second].flatMap((node) => [
      () => exportFrom(node, `${folder}/dump.rdb`),
      () => exportFrom(node, `${folder}/native`, ...NATIVE),
    ]);
    await runLines(first, `HSET ${MARKER_KEY} id 1 state following`);
    for (const attempt of attempts) await expect(attempt()).rejects.toThrow("unfinished migration");
    expect(readdirSync(folder)).toEqual([]);
    await runLines(first, `HSET ${MARKER_KEY} state complete`);
    for (const attempt of attempts) expect(await attempt()).toContain("exported");
  });

  it("exports and imports all keys in both formats", async () => {
    const { first, second } = await startDivided(options);
    await runLines(second, "SET flushed 1", "FLUSHALL");
    await runLines(second, ...KEYS.map((key) => `RPUSH ${key} a b`), "SELECT 3", "SET other 1");
    const expected = await contentsOf(second);
    expect(Object.keys(expected)).toHaveLength(KEYS.length + 1);
    const folder = temporaryFolder();
    for (const [name, flags] of [
      ["all.rdb", []],
      ["all.snapshot", NATIVE],
    ] as const) {
      await exportFrom(first, `${folder}/${name}`, ...flags);
      const restored = await startDivided(options);
      await importInto(restored.second, `${folder}/${name}`, ...flags);
      expect(await contentsOf(restored.first), name).toEqual(expected);
    }
  });

  it("gets every write of a migration, also those with keys of several slots", async (context) => {
    const source = await startSource(context, "redis-8.8");
    const { first, second } = await startDivided(options);
    // A ring does not store the cardinality that PFCOUNT caches in the value.
    const stopLoad = startLoad(source, 8, /PFCOUNT|SWAPDB/);
    const run = startMigration(source, first);
    await run.shows(FOLLOWING);
    await runLines(source, ...SPANNING);
    await moreWrites(source, breadth(30_000, 100_000));
    await stopLoad();
    expect(await askMigration("cutover", second), run.output()).toContain("has every write");
    await expectSameData(source, second);
  });
});

it("an append-only file gives the same data in several staging nodes", async (context) => {
  const source = await startSource(context, "redis-8.8", "--appendonly", "yes");
  await runLines(source, "CONFIG SET appendfsync always", ...SPANNING);
  const stopLoad = startLoad(source, 9);
  await expect.poll(async () => Number(await source.client.dbsize())).toBeGreaterThan(35);
  await stopLoad();
  const [, dir] = (await source.client.config("GET", "dir")) as string[];
  const codec = loadCodec();
  const { parts } = (await openSource(dir!, codec))!;
  const quiet = new Progress({ firstMs: 1e9, everyMs: 1e9, show() {}, note() {} });
  const results = [];
  for (const length of [1, 3]) {
    const stagings = Array.from({ length }, () => new StagingNode(codec, TYPE.stream5, quiet));
    const { file } = await replay(parts, stagings);
    await Promise.all(stagings.map((staging) => staging.close()));
    writeFileSync(`${dir}/replayed.rdb`, file.read(0, file.size));
    file.close();
    const target: Endpoint = await startStandalone();
    await importInto(target, `${dir}/replayed.rdb`);
    results.push(await contentsOf(target));
  }
  for (const { file } of parts) file.close();
  expect(results[1]).toEqual(results[0]);
});
