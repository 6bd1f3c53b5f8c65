// A node that starts with --join takes its settings from the cluster, and keeps them.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { SettingName } from "../../../src/base/settings/setting-table.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { until } from "../helpers/until.ts";

const HOST = "127.0.0.1";
const secret = "a secret of the cluster";

async function start(options: CreateNodeOptions): Promise<Node> {
  const node = await createNode(
    orInMemory({ listen: `${HOST}:0`, cluster: { secret }, ...options }),
  );
  onTestFinished(() => node.close());
  return node;
}

const settingsOf = (node: Node, names: readonly SettingName[]) =>
  names.map((name) => String(node.served.node.settings.get(name)));

const settled = (node: Node) =>
  until(() => node.served.node.ring!.keeper.document.change === undefined);

it("takes the settings of a strict cluster, and keeps them while that cluster is down", async () => {
  const [first, second] = (await freePorts(2)) as [number, number];
  const data = mkdtempSync(join(tmpdir(), "ringlet-join-"));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const founder = await start({
    tokens: "0",
    dynListen: `${HOST}:${first}`,
    clusterName: "shop",
    datacenter: "east",
    hash: "fnv1a_64",
    hashTag: "{}",
    strict: "1",
    counters: "hits:*",
    groupVoters: 1,
    readConsistency: "dc_quorum",
    writeConsistency: "dc_safe_quorum",
  });
  await founder.ready();
  await founder.set("key", "strict", { database: 1 });
  const options = { join: `${HOST}:${first}`, dynListen: `${HOST}:${second}`, data };
  const names = [
    "readConsistency",
    "writeConsistency",
    "strictDatabases",
    "counters",
    "groupVoters",
  ] as const;

  const joined = await start({ ...options, readConsistency: "dc_one" });
  await joined.ready();
  await settled(joined);
  expect(settingsOf(joined, names)).toEqual(["dc_one", "dc_safe_quorum", "1", "hits:*", "1"]);
  expect(Buffer.from((await joined.get("key", { database: 1 }))!).toString()).toBe("strict");
  await joined.close();
  await founder.close();

  const restarted = await start(options);
  expect(settingsOf(restarted, names)).toEqual(["dc_quorum", "dc_safe_quorum", "1", "hits:*", "1"]);
  expect(restarted.served.node.ring!.topology).toMatchObject({
    cluster: "shop",
    hash: "fnv1a_64",
    self: { datacenter: "east" },
  });
});

it("refuses values on which members must agree, and leaves the cluster unchanged", async () => {
  const [first, second] = (await freePorts(2)) as [number, number];
  const founder = await start({ tokens: "0", dynListen: `${HOST}:${first}`, counters: "a,b" });
  const options = { join: `${HOST}:${first}`, dynListen: `${HOST}:${second}` };
  const refused: [CreateNodeOptions, RegExp][] = [
    [{ hash: "crc32" }, /--hash is crc32 on the new node and murmur in the cluster.*omit --hash/],
    [{ hashTag: "{}" }, /--hash-tag is {} on the new node and none in the cluster/],
    [{ counters: "a" }, /--counters is a on the new node and a,b in the cluster/],
    [{ groupVoters: 5 }, /--group-voters is 5 on the new node and 3 in the cluster/],
    [{ strict: "0" }, /--strict 0, and the members with --strict off.*Omit --strict/],
    [{ join: "redis://host" }, /not a valid member address: use host or host:port/],
  ];
  for (const [more, message] of refused) {
    await expect(start({ ...options, ...more })).rejects.toMatchObject({
      code: "CANNOT_JOIN",
      message: expect.stringMatching(message),
    });
  }
  expect(founder.members()).toHaveLength(1);
  await start({ ...options, hash: "murmur", counters: "b, a" });
  expect(founder.members()).toHaveLength(2);
});

it("joins the datacenter of the member that it contacts, from a wildcard address", async () => {
  const [east, west, own] = (await freePorts(3)) as [number, number, number];
  const dynSeeds = [`${HOST}:${east}:r1:east:0`, `${HOST}:${west}:r1:west:0`];
  const common = { tokens: "0", rack: "r1", dynSeeds };
  await start({ ...common, datacenter: "east", dynListen: `${HOST}:${east}` });
  const contacted = await start({ ...common, datacenter: "west", dynListen: `${HOST}:${west}` });
  await until(() => contacted.members().every(({ state }) => state === "up"));
  const joined = await start({ join: `${HOST}:${west}`, dynListen: `0.0.0.0:${own}` });
  expect(joined.served.node.ring!.topology.self).toMatchObject({
    datacenter: "west",
    rack: "r1",
    address: { host: HOST, port: own },
  });
});
