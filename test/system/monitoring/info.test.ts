/** INFO in every mode: Redis 7.4's fields, and the statistics that each mode counts in its own way. */
import { execFile } from "node:child_process";
import { totalmem } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished } from "vitest";
import { expectRedisFields, fieldsOf } from "../../redis-info.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import { places } from "../helpers/cluster-harness.ts";
import { serveInProcess } from "../helpers/in-process.ts";
import { requireProgram } from "../helpers/programs.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { opened } from "../local/opened.ts";
import { startMachine, untilReady } from "../members/machine.ts";
import { connect, HOST, startServer, startStandalone } from "../migration/servers.ts";
import { startRingInProcess } from "../proxy-mode/redis-ring.ts";
import { startNodes } from "../strict/targets.ts";

/** Returns a complete reply of INFO. With --members, INFO omits a member that is busy for a second. */
async function completeInfo(client: Redis, ...sections: string[]): Promise<string> {
  let text = "";
  await until(
    async () => {
      text = await client.info(...sections);
      return !text.includes("local_members_not_counted:");
    },
    () => text,
  );
  return text;
}

const infoOf = async (client: Redis) => expectRedisFields(await completeInfo(client));
const numberOf = async (client: Redis, name: string) =>
  Number(fieldsOf(await completeInfo(client))[name]);
const untilField = (client: Redis, name: string, value: number) =>
  expect.poll(() => numberOf(client, name), { message: name }).toBe(value);

/** Returns each reply of INFO until `isLast` holds for one. */
async function infosUntil(client: Redis, isLast: (fields: Record<string, string>) => boolean) {
  const all = [await infoOf(client)];
  while (!isLast(all.at(-1)!)) all.push(await infoOf(client));
  return all;
}

const PUSH = ["RPUSH", "{k}list", "a"];
const ADD = ["ZADD", "{k}zset", "1", "a"];
const APPEND = ["XADD", "{k}stream", "*", "a", "b"];
/** Each blocking command, with a write that serves it. */
const BLOCKING = [
  ["BLPOP {k}list 60", PUSH],
  ["BRPOP {k}list 60", PUSH],
  ["BLMOVE {k}list {k}other LEFT LEFT 60", PUSH],
  ["BRPOPLPUSH {k}list {k}other 60", PUSH],
  ["BLMPOP 60 1 {k}list LEFT", PUSH],
  ["BZPOPMIN {k}zset 60", ADD],
  ["BZPOPMAX {k}zset 60", ADD],
  ["BZMPOP 60 1 {k}zset MIN", ADD],
  ["XREADGROUP GROUP g c BLOCK 60000 STREAMS {k}stream >", APPEND],
  ["XREAD BLOCK 60000 STREAMS {k}stream $", APPEND],
] as const;

/** Checks the fields, the counts of clients, and the calls of commands that have blocked. */
async function expectTrueInfo(port: number, database = 0): Promise<void> {
  const [client, other, subscriber] = [0, 1, 2].map(() => connect(port).client) as Redis[];
  if (database !== 0) await Promise.all([client!.select(database), other!.select(database)]);
  await client!.config("RESETSTAT");
  await client!.xgroup("CREATE", "{k}stream", "g", "$", "MKSTREAM");
  await subscriber!.subscribe("channel");
  await other!.watch("{k}a", "{k}b");
  expect(await infoOf(client!)).toMatchObject({
    pubsub_clients: "1",
    watching_clients: "1",
    total_watched_keys: "2",
    total_system_memory: `${totalmem()}`,
  });
  await other!.unwatch();
  subscriber!.disconnect();
  for (const [line, [write, ...words]] of BLOCKING) {
    const [name, ...args] = line.split(" ") as [string];
    const served = other!.call(name, ...args);
    await untilField(client!, "clients_in_timeout_table", 1);
    await client!.call(write!, ...words);
    await served;
    const stats = fieldsOf(await completeInfo(client!, "commandstats"));
    expect.soft(stats[`cmdstat_${name.toLowerCase()}`], name).toMatch(/^calls=1,/);
  }
  const fields = await infoOf(client!);
  expect(fields).toMatchObject({ watching_clients: "0", clients_in_timeout_table: "0" });
  for (const name of ["total_reads_processed", "eventloop_cycles", "eventloop_duration_sum"]) {
    expect(Number(fields[name]), name).toBeGreaterThan(BLOCKING.length);
  }
  await untilField(client!, "pubsub_clients", 0);
}

describe("INFO has the fields of Redis 7.4", () => {
  it("on a standalone node, also about its files", async () => {
    const flags = ["--dir", temporaryFolder(), "--appendonly", "yes"];
    const first = await serveInProcess({ flags });
    await expectTrueInfo(first.port);
    const { client } = connect(first.port);
    await client.flushall();
    await client.mset("a", 1, "b", 2);
    await client.bgrewriteaof();
    await untilField(client, "aof_rewrite_in_progress", 0);
    await client.save();
    const fields = await infoOf(client);
    expect(fields).toMatchObject({
      aof_rewrites: "1",
      aof_current_rewrite_time_sec: "-1",
      rdb_saves: "1",
      rdb_last_save_time: await client.lastsave(),
      executable: process.execPath,
    });
    expect(Number(fields.aof_last_rewrite_time_sec)).toBeGreaterThanOrEqual(0);
    expect(Number(fields.aof_base_size)).toBeGreaterThan(0);
    await client.config("RESETSTAT");
    expect(await infoOf(client)).toMatchObject({ aof_rewrites: "0", rdb_saves: "0" });
    await first.stop();
    const second = connect((await serveInProcess({ flags })).port).client;
    expect(await infoOf(second)).toMatchObject({ rdb_last_load_keys_loaded: "2" });
  });

  it("in a ring, and in strict databases at the leader and its followers", async () => {
    const nodes = await startNodes(3, { strict: "1" });
    onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
    const ports = nodes.map(({ address }) => address.port);
    await expectTrueInfo(ports[0]!);
    await expectTrueInfo(ports[1]!, 1);
    const clients = ports.map((port) => connect(port).client);
    for (const client of clients) {
      await client.select(1);
      await client.hset("hash", "a", 1, "b", 2);
      await client.config("RESETSTAT");
      await client.call("HEXPIRE", "hash", 0, "FIELDS", 1, "a");
      await untilField(client, "expired_subkeys", 1);
      const fields = await infoOf(client);
      expect(fields.cluster_connections).toBe("2");
      expect(Number(fields.total_net_repl_input_bytes)).toBeGreaterThan(0);
      expect(Number(fields.total_net_repl_output_bytes)).toBeGreaterThan(0);
    }
  });

  it("in strict shards, whichever shard has the keys", async () => {
    const options = { strict: "all", strictShards: true };
    const ring = await InProcessRing.start(places(1, 2), () => options);
    onTestFinished(() => ring.close());
    for (const index of ring.indexes) {
      const { port } = ring.node(index).address;
      await connect(port).client.del("{k}stream");
      await expectTrueInfo(port);
    }
  });

  it("with --members, as totals of the machine", async () => {
    const machine = await startMachine(["--members", "2"]);
    await untilReady(machine);
    await expectTrueInfo(machine.port);
    const fields = await infoOf(connect(machine.port).client);
    const resident = Number(fields.allocator_resident);
    // The memory of the JavaScript runtime counts on both sides of the ratio.
    const runtime = Math.max(0, Number(fields.used_memory_rss) - resident);
    const ratio = (resident + runtime) / (Number(fields.allocator_active) + runtime);
    expect(fields.allocator_rss_ratio).toBe(ratio.toFixed(2));
  });

  it("in a ring with Redis backends", async (context) => {
    const { members } = await startRingInProcess(context, "dc_one", places(2));
    const [client, other] = [0, 1].map(() => connect(members[0]!.port).client) as Redis[];
    await other!.watch("a");
    expect(await infoOf(client!)).toMatchObject({ watching_clients: "1", total_watched_keys: "1" });
    await other!.unwatch();
    const served = other!.blpop("list", 60);
    await untilField(client!, "clients_in_timeout_table", 1);
    await client!.rpush("list", "a");
    await served;
    await other!.subscribe("channel");
    expect(await infoOf(client!)).toMatchObject({ watching_clients: "0", pubsub_clients: "1" });
  });

  it("in a replica of Redis, from the first synchronization to a lost link", async (context) => {
    const flags = ["--enable-debug-command", "yes", "--repl-diskless-sync-delay", "0"];
    const source = await startServer(context, "redis-server", temporaryFolder(), ...flags);
    await source.client.call("DEBUG", "POPULATE", 20_000, "key", 200);
    const { client } = await startStandalone();
    await client.replicaof(HOST, source.port);
    const all = await infosUntil(client, (fields) => fields.master_link_status === "up");
    const loading = all.findLast((fields) => fields.loading === "1")!;
    expect(loading.master_sync_in_progress).toBe("1");
    expect(Number(loading.loading_loaded_perc)).toBeGreaterThan(0);
    const snapshotBytes = Number(loading.master_sync_read_bytes);
    expect(snapshotBytes).toBeGreaterThanOrEqual(Number(loading.loading_total_bytes));
    expect(all.at(-1)).toMatchObject({ loading: "0", rdb_last_load_keys_loaded: "20000" });
    await source.client.set("long", "x".repeat(100_000));
    await expect
      .poll(() => numberOf(client, "total_net_repl_input_bytes"))
      .toBeGreaterThan(snapshotBytes + 100_000);
    // Redis accepts a value that is too long for the node.
    await client.config("SET", "proto-max-bulk-len", "1mb");
    await source.client.setrange("long", 2 ** 21, "x");
    await untilField(client, "unexpected_error_replies", 1);
    expect((await infoOf(client)).master_link_status).toBe("down");
  });

  it("in a node that imports, saves and sends RDB files", async (context) => {
    const cli = requireProgram(context, "redis-cli");
    const dir = temporaryFolder();
    const source = await startServer(context, "redis-server", dir, "--enable-debug-command", "yes");
    await source.client.call("DEBUG", "POPULATE", 5000);
    await source.client.call("DEBUG", "SET-ACTIVE-EXPIRE", 0);
    await source.client.set("expired", 1, "PX", 1);
    await source.client.save();
    await source.stop();
    const { client, port } = await startStandalone({ dir });
    expect(await infoOf(client)).toMatchObject({
      rdb_last_load_keys_loaded: "5000",
      rdb_last_load_keys_expired: "1",
    });
    await client.bgsave();
    const all = await infosUntil(client, (fields) => fields.rdb_bgsave_in_progress === "0");
    expect(all.map((fields) => fields.current_save_keys_total)).toContain("5000");
    expect(all.at(-1)).toMatchObject({ current_save_keys_total: "0", rdb_saves: "1" });
    await promisify(execFile)(cli, ["-p", `${port}`, "--rdb", join(dir, "copy.rdb")]);
    expect(await numberOf(client, "sync_full")).toBe(1);
    expect(await numberOf(client, "total_net_repl_output_bytes")).toBeGreaterThan(50_000);
  });

  it("in a local database", async () => {
    const { run } = await opened();
    const fields = expectRedisFields(await run("INFO"));
    expect(Number(fields.used_memory_rss)).toBeGreaterThan(0);
  });
});
