/** An RDB export reads keys in pages with MDUMP, and large ones with DUMPPART. */

import { createHash } from "node:crypto";
import { join } from "node:path";
import { expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { startInProcess } from "../cluster/in-process.ts";
import { places } from "../helpers/cluster-harness.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { contentsOf } from "../migration/contents.ts";
import {
  connect,
  type Endpoint,
  exportFrom,
  importInto,
  runLines,
  startStandalone,
} from "../migration/servers.ts";

const STRINGS = 3000;
const EXPIRY = 4_000_000_000_123;

/** Writes every type, more bytes than fit into one reply, and one large collection. */
async function fill(node: Endpoint, strings = STRINGS): Promise<void> {
  const { client } = node;
  const names = (count: number) => Array.from({ length: count }, (_, n) => `n${n}`);
  await client.mset(names(strings).flatMap((name) => [name, name]));
  for (const name of names(12)) await client.set(`large ${name}`, noise(name, 400_000));
  await client.sadd("long", names(1500));
  await runLines(
    node,
    ...["INCRBY counter 5", "HSET hash a 1 b 2", `HPEXPIREAT hash ${EXPIRY} FIELDS 1 a`],
    ...["RPUSH list a b", "SADD set a b", "ZADD sorted 1.5 a", "XADD stream 1-1 a b"],
    ...["XGROUP CREATE stream group 0", "JSON.SET json $ [1,2]", "FT.SUGADD words hello 1"],
    ...["n7", "counter", "list", "long", "json"].map((key) => `PEXPIREAT ${key} ${EXPIRY}`),
    ...["SET deleted 1", "DEL deleted", "SELECT 2", "SET n1 other", "SELECT 0"],
  );
}

const noise = (seed: string, outputLength: number) =>
  createHash("shake128", { outputLength }).update(seed).digest();

/** Exports a node, and returns the contents of a new node that has imported the file. */
async function exported(node: Endpoint) {
  const path = join(temporaryFolder(), "dump.rdb");
  await exportFrom(node, path);
  const copy = await startStandalone();
  await importInto(copy, path);
  return contentsOf(copy);
}

async function callsOf({ client }: Endpoint, name: string): Promise<number> {
  const stats = await client.info("commandstats");
  return Number(new RegExp(`^cmdstat_${name}:calls=(\\d+)`, "m").exec(stats)?.[1] ?? 0);
}

it("an export of a ring of six has every value and expiry, and needs few commands", async () => {
  const flags = ["--read-consistency", "dc_quorum", "--write-consistency", "dc_quorum"];
  const cluster = await startInProcess({ places: places(3, 2), flags });
  await cluster.ready();
  const ring = connect(cluster.members[0]!.port);
  await until(() => ring.client.call("MEXPORT", "n1").then(Boolean, () => false));
  const expected = await startStandalone();
  await Promise.all([fill(ring), fill(expected)]);
  await cluster.equal([0, 2, 4].map((at) => cluster.members.slice(at, at + 2)));
  expect(await exported(ring)).toEqual(await contentsOf(expected));
  expect(await callsOf(ring, "dump")).toBe(0);
  expect(await callsOf(ring, "dumppart")).toBeGreaterThan(0);
  expect(await callsOf(ring, "mexport")).toBeGreaterThan(0);
  expect(await callsOf(ring, "mexport")).toBeLessThan(STRINGS / 50);
});

it("an export uses DUMP if the user may not run MDUMP", async () => {
  const node = await startStandalone();
  // A pipeline has at most 512 DUMP commands.
  await fill(node, breadth(600, STRINGS));
  await runLines(node, "ACL SETUSER default -mdump");
  expect(await exported(node)).toEqual(await contentsOf(node));
});

it("MDUMP marks missing keys, large collections, and keys after a full reply", async () => {
  const node = await startStandalone();
  await fill(node, 10);
  const large = ["large n0", "large n1", "large n2"];
  const reply = await node.client.callBuffer("MDUMP", "n7", "deleted", "long", ...large, "n1");
  const [first, ...others] = reply as [Buffer, ...unknown[]];
  expect(first.readBigUInt64LE()).toBe(BigInt(EXPIRY));
  expect(first.subarray(8)).toEqual(await node.client.dumpBuffer("n7"));
  expect(others.map((item) => (Buffer.isBuffer(item) ? "value" : item))).toEqual([
    ...[null, "1", "value", "value", "value", "0"],
  ]);
});
