/** The `save` rules of redis.conf. */
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { changesForSave, parseSaveRules } from "../../../src/backup/save/save-rules.ts";
import { built, FREE } from "../bucket/nodes.ts";
import { startNode } from "../helpers/harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { clientOf } from "../members/machine.ts";

const dumpIn = (dir: string) => join(dir, "dump.rdb");

/** Returns the keys in the RDB file of a directory. */
async function savedKeys(dir: string): Promise<string[]> {
  const copy = temporaryFolder();
  cpSync(dumpIn(dir), dumpIn(copy));
  await using node = await built.createNode({ listen: false, dir: copy, data: false });
  return (await node.execute(["KEYS", "*"], { as: "text" })).sort();
}

it("a rule needs both its time and its changes, except the longest rule of a member", () => {
  const rules = parseSaveRules("3600 1 60 10000");
  const needed = (isMember: boolean) =>
    [59, 60, 3600].map((seconds) => changesForSave(rules, seconds * 1000, isMember));
  expect(needed(false)).toEqual([Infinity, 10_000, 1]);
  expect(needed(true)).toEqual([Infinity, 10_000, 0]);
});

it.for([[[]], [["--members", "2"]]])(
  "a server with %j saves by its rules, and when it stops",
  async ([flags]) => {
    const dir = temporaryFolder();
    const confFile = join(dir, "redis.conf");
    writeFileSync(confFile, `dir "${dir}"\nsave 1 2\nsave 3600 1\n`);
    const server = await startNode({ flags: [confFile, ...flags!] });
    const client = clientOf(server);
    expect(await client.config("GET", "save")).toEqual(["save", "1 2 3600 1"]);
    await Promise.all([client.set("a", 1), client.set("b", 1)]);
    await until(() => existsSync(dumpIn(dir)));
    expect(await savedKeys(dir)).toEqual(["a", "b"]);
    await client.set("last", 1);
    expect((await server.stop()).code).toBe(0);
    expect(await savedKeys(dir)).toEqual(["a", "b", "last"]);
  },
);

it.for([
  ["a standalone node", {}],
  ["a cluster member", { cluster: { tokens: "0", listen: FREE }, strict: "all" }],
] as const)("%s with rules saves when an application closes it", async ([, options]) => {
  const dir = temporaryFolder();
  const node = await built.createNode({ listen: false, dir, save: "3600 1", ...options });
  await node.ready();
  await node.set("last", "1");
  await node.close();
  expect(await savedKeys(dir)).toEqual(["last"]);
});

it.for([[["SHUTDOWN", "NOSAVE"]], [["CONFIG", "SET", "save", ""]]])(
  "%j prevents the save at the stop",
  async ([command]) => {
    const dir = temporaryFolder();
    const node = await built.createNode({ listen: FREE, dir, save: "3600 1", shutdown() {} });
    await node.set("last", "1");
    await node.execute(command!).catch(() => {});
    await node.close();
    expect(existsSync(dumpIn(dir))).toBe(false);
  },
);
