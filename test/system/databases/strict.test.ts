// Tests how the members of a strict cluster agree on the number of databases.
import { expect, it, onTestFinished } from "vitest";
import { RawClient } from "../differential/raw-client.ts";
import { places, planMembers } from "../helpers/cluster-harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { run, start } from "./nodes.ts";

const STRICT = ["--strict", "all"];
const MORE = ["--databases", "64"];

it("raises the number, and never lowers it", async () => {
  const options = { strict: "all", data: temporaryFolder() };
  for (const [databases, count] of [
    [16, 16],
    [64, 64],
    [16, 64],
  ] as const) {
    const [node] = await start(1, { ...options, databases });
    const script = `select ${count - 1}; incr n; select ${count}; config get databases`;
    expect(await run(node!.address, script)).toEqual([
      "+OK",
      databases < count ? ":2" : ":1",
      "-ERR DB index is out of range",
      `*2 $9 databases $2 ${count}`,
    ]);
    await node!.close();
  }
});

it("has the higher databases from the start, even with --format-upgrade postpone", async () => {
  const [node] = await start(1, { strict: "all", databases: 64, formatUpgrade: "postpone" });
  expect(await run(node!.address, "set k v; move k 20; select 20")).toEqual(["+OK", ":1", "+OK"]);
});

it("closes a connection that selects a database too early, and takes any member's number", async () => {
  const flags = [...STRICT, "--request-timeout-ms", "300"];
  const plans = await planMembers({ places: places(3), flags, flagsOf: (at) => (at ? [] : MORE) });
  const first = await serveInProcess(plans[0]!.node);
  const client = await RawClient.connect({ host: first.host, port: first.port });
  onTestFinished(() => client.close());
  client.begin([["SELECT", "20"], ["FLUSHDB"]]);
  expect(await client.receive(1)).toEqual([
    expect.stringMatching(/^-TRYAGAIN database 20 is not available yet/),
  ]);
  await expect(client.receive(1)).rejects.toThrow();
  const others = await Promise.all(plans.slice(1).map(({ node }) => serveInProcess(node)));
  for (const node of [...others, first]) {
    const ask = () => run(node, "select 63; exists k").catch(String);
    await expect.poll(ask).toEqual(["+OK", ":0"]);
  }
});

it("refuses an index that is not an integer at once, and keeps the connection", async () => {
  // Without a leader, a valid index above 15 would wait longer than this test may run.
  const flags = [...STRICT, ...MORE, "--request-timeout-ms", "600000"];
  const plans = await planMembers({ places: places(3), flags });
  const first = await serveInProcess(plans[0]!.node);
  for (const index of ["abc", "020", "0x14", "2e1", "20.5"]) {
    expect(await run(first, `select ${index}; echo open`)).toEqual([
      "-ERR value is not an integer or out of range",
      "$4 open",
    ]);
  }
});

it("adds the databases in every shard", async () => {
  const flags = [...STRICT, "--strict-shards", "yes"];
  const plans = await planMembers({
    places: places(1, 2),
    flags,
    flagsOf: (at) => (at ? [] : MORE),
  });
  const [first, second] = await Promise.all(plans.map(({ node }) => serveInProcess(node)));
  // The keys "a" and "b" are in different shards.
  const write = () => run(first!, "select 41; set a 1; set b 2").catch(String);
  await expect.poll(write).toEqual(["+OK", "+OK", "+OK"]);
  expect(await run(second!, "select 41; mget a b; info keyspace; select 9; dbsize")).toEqual([
    "+OK",
    "*2 $1 1 $1 2",
    expect.stringMatching(/Keyspace db41:keys=2,/),
    "+OK",
    ":0",
  ]);
  const transaction = (key: string) => `select 0; multi; select 63; incr ${key}; exec`;
  const script = `${transaction("a")}; ${transaction("b")}; dbsize; flushall; info keyspace`;
  expect((await run(first!, script)).slice(-3)).toEqual([
    ":2",
    "+OK",
    expect.stringMatching(/Keyspace$/),
  ]);
});

it("adds databases to all shards, even if a member has --format-upgrade postpone", async () => {
  const flags = [...STRICT, ...MORE, "--strict-shards", "yes", "--request-timeout-ms", "300"];
  const flagsOf = (at: number) => (at === 0 ? [] : ["--format-upgrade", "postpone"]);
  const plans = await planMembers({ places: places(1, 2), flags, flagsOf });
  const [first] = await Promise.all(plans.map(({ node }) => serveInProcess(node)));
  const write = () => run(first!, "select 20; set a 1; set b 2").catch(String);
  await expect.poll(write).toEqual(["+OK", "+OK", "+OK"]);
});

it("refuses a SWAPDB that has no memory to enlarge the keys", async () => {
  const [node] = await start(1, { strict: "all", databases: 64 });
  await run(node!.address, `select 20; eval "for i = 1, 5000 do redis.call('set', i, 1) end" 0`);
  const [info] = await run(node!.address, "info memory");
  const limit = Number(/used_memory:(\d+)/.exec(info!)![1]) + 40_000;
  const script = `config set maxmemory ${limit}; swapdb 20 21; swapdb 21 0; swapdb 0 1; swapdb 1 20`;
  expect(await run(node!.address, script)).toEqual([
    ...Array(4).fill("+OK"),
    expect.stringMatching(/^-OOM/),
  ]);
});
