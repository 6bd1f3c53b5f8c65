/** Backups of members and shards are complete or fail, also with a lost member or a split. */
import { existsSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { freePort } from "../helpers/other-servers.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { startMachine } from "../members/machine.ts";
import { addSpares, atRest, shardCommand, startOneShard } from "../shards/splitting.ts";
import { contentsOf } from "./contents.ts";
import { DIVISIONS, KEYS, NATIVE, startDivided } from "./divided-cluster.ts";
import { askMigration, FOLLOWING, startMigration } from "./migration.ts";
import {
  connect,
  type Endpoint,
  exportFrom,
  HOST,
  importInto,
  runLines,
  runSnapshot,
  startStandalone,
} from "./servers.ts";
import { expectClusterData, startClusterLoad, startSourceCluster } from "./source-cluster.ts";

const CHANNEL = ["--entropy-listen", `${HOST}:0`, ...NATIVE];
const fill = (node: Endpoint) => runLines(node, ...KEYS.map((key) => `SET ${key} 1`));

/** Exports in both formats, and returns the error of each attempt that has failed. */
async function exportBoth(node: Endpoint, path: string): Promise<(string | undefined)[]> {
  const attempts = [exportFrom(node, `${path}.rdb`), exportFrom(node, path, ...NATIVE)];
  const results = await Promise.allSettled(attempts);
  return results.map((result) => (result.status === "rejected" ? `${result.reason}` : undefined));
}

/** Restores both files of exportBoth() into standalone nodes, and expects all KEYS. */
async function expectAllKeys(path: string): Promise<void> {
  for (const [file, flags] of [
    [`${path}.rdb`, []],
    [path, NATIVE],
  ] as const) {
    const channel = `${HOST}:${await freePort()}`;
    const target = await startStandalone({ entropyListen: channel, entropyAllowPlain: true });
    await importInto(target, file, ...flags, "--to", channel);
    expect((await target.client.keys("*")).sort(), file).toEqual(KEYS.toSorted());
  }
}

describe.for(DIVISIONS)("%s", ([name, options]) => {
  it("saves and exports nothing while the only owner of some keys is down", async () => {
    const { ring, first } = await startDivided(options, () => ({ data: temporaryFolder() }));
    await fill(first);
    expect(await first.client.save()).toBe("OK");
    await ring.stopMember(1);
    await expect(first.client.save()).rejects.toThrow(/member .*has not saved its keys/);
    const path = `${temporaryFolder()}/partial`;
    await expect(exportFrom(first, path, ...NATIVE)).rejects.toThrow("ENTROPY_INCOMPLETE");
    // An RDB export of strict databases waits a minute for an election before it fails.
    if (name !== "strict shards")
      await expect(exportFrom(first, `${path}.rdb`)).rejects.toThrow("cannot be reached");
    expect([path, `${path}.rdb`].filter(existsSync)).toEqual([]);
  });

  it("checks the memory of each member before an import", async () => {
    const source = await startStandalone();
    const { first } = await startDivided({ ...options, maxMemoryBytes: 24 * 2 ** 20 });
    const path = `${temporaryFolder()}/large.rdb`;
    const importKeys = async (prefix: string) => {
      await source.client.flushall();
      for (let at = 0; at < 128; at++)
        await source.client.set(`${prefix}${at}`, "x".repeat(240_000));
      await exportFrom(source, path);
      return importInto(first, path);
    };
    await expect(importKeys("{one}")).rejects.toThrow("RDB_DOES_NOT_FIT");
    expect(await importKeys("spread:")).toContain("imported 128 keys");
  });
});

it("a native export has the keys of a shard that are older than the flush of another shard", async () => {
  // Only with redirects does a flush cover a single shard.
  const { ring, first, second } = await startDivided({
    ...DIVISIONS[1][1],
    clusterRedirects: true,
  });
  // Each member stores its own keys, and replies MOVED for the others.
  for (const member of ring.indexes)
    await ring.send(member, ...KEYS.map((key) => ["SET", key, "1"]));
  await ring.send(0, ["FLUSHALL"]);
  expect(await first.client.keys("*")).toEqual([]);
  const left = await second.client.keys("*");
  expect(left.length).toBeGreaterThan(0);
  await runLines(first, ...KEYS.filter((key) => !left.includes(key)).map((key) => `SET ${key} 1`));
  const path = `${temporaryFolder()}/flushed`;
  expect(await exportBoth(first, path)).toEqual([undefined, undefined]);
  await expectAllKeys(path);
});

it("an export during a split fails or is complete, and is complete after it", async () => {
  const old = await startOneShard(1, CHANNEL);
  const { members } = await addSpares(old, CHANNEL);
  const spare = connect(members[1]!.port);
  await fill(spare);
  const path = `${temporaryFolder()}/split`;
  let isSplit = false;
  const split = shardCommand(members[0]!, "split", "0").finally(() => (isSplit = true));
  while (!isSplit) {
    const errors = await exportBoth(spare, path);
    for (const error of errors) if (error !== undefined) expect(error).toContain("split");
    if (errors.every((error) => error === undefined)) await expectAllKeys(path);
  }
  expect((await split).code).toBe(0);
  await atRest(members[0]!);
  expect(await exportBoth(spare, path)).toEqual([undefined, undefined]);
  await expectAllKeys(path);
});

it.for([[[]], [["--strict", "all"]]])(
  "a Redis Cluster migrates to --members 2 %j, and survives a native backup",
  async ([flags], context) => {
    const { primaries } = await startSourceCluster(context, "redis-server", 3);
    const machine = await startMachine(["--members", "2", ...CHANNEL, ...flags!]);
    const target = connect(machine.port);
    const stopLoad = startClusterLoad(primaries);
    await startMigration(primaries[0]!, target).shows(FOLLOWING);
    await runLines(primaries[1]!, "FLUSHALL");
    await stopLoad();
    expect(await askMigration("cutover", target)).toContain("has every write");
    await expectClusterData(primaries, target);
    const expected = await contentsOf(target);
    const native = [`${temporaryFolder()}/all.snapshot`, "--node", `${machine.port}`, ...NATIVE];
    expect(await runSnapshot("export", ...native)).toContain("from 2 members");
    const restored = connect((await startMachine(["--members", "3", ...CHANNEL, ...flags!])).port);
    await importInto(restored, native[0]!, ...NATIVE);
    expect(await contentsOf(restored)).toEqual(expected);
  },
);
