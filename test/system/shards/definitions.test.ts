// All shards have the same functions and search indexes.
import { afterAll, beforeAll, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { restartHere } from "../cluster/in-process.ts";
import { type Cluster, type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { connect, error } from "./plain-client.ts";
import { HIGH, LOW, startSharded } from "./sharded-cluster.ts";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startSharded({
    places: places(1, 2),
    processes: [0, 1],
    keep: true,
    flags: ["--answer-as", "plain"],
  });
});
afterAll(() => cluster?.stop());

const load = (name: string, result: number) => [
  ...["FUNCTION", "LOAD", "REPLACE"],
  `#!lua name=${name}\nredis.register_function('${name}', function() return ${result} end) -- é`,
];

/** Each member answers these commands from its own shard. */
const definitionsAt = (member: ClusterMember) =>
  member.send(["FUNCTION", "LIST", "WITHCODE"], ["FT._DUMP"], ["SELECT", 3], ["FT._DUMP"]);

it("concurrent changes have the same result in all shards", async () => {
  const clients = await Promise.all(cluster.members.map(connect));
  for (let round = 0; round < breadth(4, 10); round++) {
    await Promise.all(clients.map((client, at) => client.send(load("version", at))));
    await Promise.all([
      clients[0]!.send("FLUSHALL"),
      clients[1]!.send("FT.CREATE raced SCHEMA t TAG"),
    ]);
    const replies = await Promise.all(
      clients.map((client, at) => client.send(`FT.CREATE index SCHEMA field${at} TAG`)),
    );
    expect(replies.flat().sort()).toEqual(["+OK\r\n", error("Index already exists")]);
    const [first, second] = await Promise.all(cluster.members.map(definitionsAt));
    expect(first).toEqual(second);
  }
});

it.each([0, 1])("shard %i gets all definitions back after it restarts empty", async (number) => {
  const restarted = cluster.members[number]!;
  const survivor = cluster.members[1 - number]!;
  const client = await connect(survivor);
  const replies = await client.send(
    ...["FUNCTION FLUSH", "FLUSHALL", load("one", 1), load("gone", 2), "FUNCTION DELETE gone"],
    ...["SELECT 3", "FT.CREATE other SCHEMA n NUMERIC", "SELECT 0", "FT.CREATE docs SCHEMA t TEXT"],
    ...["FT.ALIASADD alias docs", "FT.SYNUPDATE docs group car auto", "FT.DICTADD words café"],
  );
  expect(replies).not.toContainEqual(error(""));
  const before = await definitionsAt(survivor);

  // Only the commands that must fail get a short timeout.
  expect(await client.ask("CONFIG SET request-timeout-ms 2000")).toBe("OK");
  await restarted.kill();
  expect(await client.send("DBSIZE", "FUNCTION FLUSH")).toEqual([
    error("LOADING CLUSTERDOWN"),
    error("LOADING CLUSTERDOWN"),
  ]);
  await restartHere(restarted);
  await cluster.ready();
  expect(await client.ask("CONFIG SET request-timeout-ms 5000")).toBe("OK");
  await expect.poll(() => definitionsAt(restarted)).toEqual(before);
  expect(await definitionsAt(survivor)).toEqual(before);
  for (const key of [LOW, HIGH]) {
    expect(await client.send(`FCALL one 1 ${key}`, `HSET ${key} t car`)).toEqual([
      ":1\r\n",
      ":1\r\n",
    ]);
  }
  expect(await client.ask("FT.SEARCH alias auto LIMIT 0 0")).toEqual([2]);
});
