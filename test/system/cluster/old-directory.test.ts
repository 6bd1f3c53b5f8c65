// Starts members on old copies of their data directories. The variants run in the simulated network.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { expect, it } from "vitest";
import { testDirectory } from "../helpers/certificates.ts";
import { ELECTION } from "../helpers/cluster-harness.ts";
import { takeImage } from "../helpers/directory-images.ts";
import { expectKeys, peersCluster, settled, writeKeys } from "./peers-cluster.ts";

it("a member on an old directory stops without a majority, and replaces its files with one", async () => {
  const root = testDirectory();
  const cluster = await peersCluster(3, false, { ...ELECTION, strict: "0" });
  const start = (n: number) => cluster.start(n, [0, 1, 2], { data: join(root, String(n)) });
  let [a, b, c] = await Promise.all([start(0), start(1), start(2)]);
  await settled([a, b, c]);
  await c.set("deleted", "1");
  await c.execute(["ACL", "SETUSER", "former", "on"]);
  await c.close();
  const restore = takeImage(join(root, "2"));
  c = await start(2);
  await settled([a, b, c]);
  await c.del("deleted");
  await c.execute(["ACL", "DELUSER", "former"]);
  await writeKeys(c);
  await c.close();
  await b.close();
  expect(cluster.logOf(2)).not.toContain("back in time");
  restore();

  c = await start(2);
  const stopped = { code: "DATA_OLD", message: expect.stringContaining("If members are down") };
  await expect(c.ready()).rejects.toMatchObject(stopped);
  expect(await c.closed).toMatchObject(stopped);
  expect(cluster.logOf(0)).toContain(`${cluster.addresses[2]} has gone back in time`);
  expect(readdirSync(join(root, "2"))).not.toContain(".old-1");

  b = await start(1);
  c = await start(2);
  await settled([a, b, c]);
  await expectKeys(c);
  expect(await c.execute(["EXISTS", "deleted"])).toBe(0);
  expect(await c.execute(["ACL", "USERS"], { as: "text" })).toEqual(["default"]);
  expect(readdirSync(join(root, "2", ".old-1")).join()).toMatch(/changes-.*manifest.*mdb.*strict-/);
  await c.close();
  expect(await c.closed).toBeUndefined();

  await settled([a, b, await start(2)]);
  expect(readdirSync(join(root, "2"))).not.toContain(".old-2");
  expect(cluster.logOf(2)).not.toMatch(/damaged|are missing/);
}, 120_000);

it("members that are all restored from distant copies take the newest state", async () => {
  const root = testDirectory();
  const quick = { repairSettleMs: 2000, maxStampAheadMs: 500 };
  const cluster = await peersCluster(3, false, { ...ELECTION, ...quick, strict: "1" });
  const start = (n: number) => cluster.start(n, [0, 1, 2], { data: join(root, String(n)) });
  const startAll = async () => {
    const nodes = await Promise.all([start(0), start(1), start(2)]);
    await settled(nodes);
    return nodes;
  };
  const restores = [];
  for (const n of [0, 1, 2]) {
    const nodes = await startAll();
    if (n < 2) await nodes[2].set("deleted", "1");
    else {
      await nodes[2].del("deleted");
      await writeKeys(nodes[2]);
      await setTimeout(quick.repairSettleMs);
    }
    for (const node of nodes) await node.close();
    restores.push(takeImage(join(root, String(n))));
  }
  for (const restore of restores) restore();

  const [a] = await startAll();
  await expectKeys(a);
  expect(await a.execute(["EXISTS", "deleted"])).toBe(0);
  for (const n of [0, 1]) {
    const aside = readdirSync(join(root, String(n), ".old-1")).join();
    expect(aside).toContain("changes-");
    expect(aside).not.toContain("strict-");
    expect(cluster.logOf(n)).not.toMatch(/damaged|are missing/);
  }
}, 120_000);
