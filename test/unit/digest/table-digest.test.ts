// The digest of a whole table: its steps under writes, what it covers, and its use in an archive.
import { expect, it } from "vitest";
import { SnapshotDigest } from "../../../src/bucket/table/snapshot-digest.ts";
import { matchesDigest, TableDigester } from "../../../src/digest/table-digest.ts";
import { nodeRuntime } from "../../../src/runtime/node/node-runtime.ts";
import { archiveOf } from "../../../src/server/archived-values.ts";
import { resultOf } from "../../../src/store/slices/computation.ts";
import { breadth } from "../../breadth.ts";
import { SEED } from "../../seed.ts";
import { Workload } from "../../system/migration/workload.ts";
import {
  type Client,
  collect,
  loaderOf,
  standalone,
  type Words,
} from "../bucket/table/archived-node.ts";

const many = <Item>(count: number, make: (at: number) => Item) =>
  Array.from({ length: count }, (_, at) => make(at));

const digestOf = ({ served }: Client, horizon: number) =>
  new TableDigester(served.node.store, horizon).step(Number.POSITIVE_INFINITY)!;

it("is that of the table at its last step, whatever was written between the steps", async () => {
  const client = await standalone();
  const { store, runtime } = client.served.node;
  await client.run("MSET", ...many(1000, (at) => [`key:${at}`, at]).flat());
  await client.all([
    ["SELECT", 1],
    ["SET", "other", 1],
    ["SELECT", 0],
  ]);
  const digester = new TableDigester(store);
  digester.follow((task) => runtime.endOfTurn(task));
  const writes: Words[] = [
    ["SET", "key:1", "changed"],
    ["DEL", "key:2"],
    ["PEXPIRE", "key:3", 9e6],
    ["SET", "long", "x".repeat(100_000)],
    ["MOVE", "key:4", 1],
    ["SWAPDB", 0, 1],
    ["FLUSHDB"],
  ];
  const seen = new Set([digester.step(Number.POSITIVE_INFINITY)]);
  for (const write of writes) {
    await client.run(...write);
    let digest = digester.step(1);
    while (digest === undefined) digest = digester.step(1);
    expect(digest, write[0] as string).toBe(digestOf(client, digester.horizon));
    seen.add(digest);
  }
  expect(seen.size).toBe(1 + writes.length);
});

it("covers the size of a large collection, and nothing that expires before its horizon", async () => {
  const client = await standalone();
  const horizon = client.served.node.runtime.now() + 1000;
  await client.run("SADD", "large", ...many(17_000, String));
  await client.run("HSET", "hash", "lasting", 1);
  const before = digestOf(client, horizon);
  await client.all([
    ["SET", "brief", 1, "PX", 500],
    ["HSETEX", "hash", "PX", 500, "FIELDS", 1, "brief", 1],
    ["HSETEX", "fields", "PX", 500, "FIELDS", 1, "brief", 1],
  ]);
  expect(digestOf(client, horizon)).toBe(before);
  await client.run("SREM", "large", 5);
  expect(digestOf(client, horizon)).not.toBe(before);
});

it("is computed in the background for a large table, and matches its snapshot in groups", async () => {
  const client = await standalone();
  const { dispatcher, node } = client.served;
  const archive = archiveOf(dispatcher);
  // The list's slices are in two groups of the snapshot, unless the groups end between keys.
  await client.all(many(20, (at) => ["RPUSH", "list", String(at).repeat(1_000_000).slice(-1e6)]));
  await client.all(many(200, (at) => ["SETRANGE", `key:${at}`, 80_000, at]));
  expect(archive.cut().digest).toBeUndefined();
  await client.until(() => archive.wantsCut);
  const { frames, digest } = archive.cut();
  expect([frames, archive.wantsCut]).toEqual([[], false]);

  const snapshot = new SnapshotDigest(loaderOf(node.runtime), Number(digest!.split(":")[1]));
  snapshot.reset();
  for (const page of await client.finish(collect(archive.pages()))) snapshot.take(page);
  expect(await snapshot.matches(digest!)).toBe(true);
});

it("is the same for a table that is loaded from the changes of random commands", async () => {
  const client = await standalone();
  const archive = archiveOf(client.served.dispatcher);
  const loader = loaderOf({ ...nodeRuntime, now: () => 1 });
  const workload = new Workload(SEED);
  const commands: Words[] = [];
  const collector = { call: async (...words: string[]) => commands.push(words) };
  for (let round = 0; round < breadth(30, 600); round++) {
    await workload.run(collector as never, 50);
    await client.all(commands.splice(0));
    await client.world.advance(20);
    const { frames, digest } = archive.cut(true);
    for (const part of frames) loader.take(part);
    expect(resultOf(matchesDigest(loader.store, digest!)), `round ${round}`).toBe(true);
  }
});
