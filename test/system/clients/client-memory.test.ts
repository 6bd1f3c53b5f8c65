// Tests with real sockets that the clients of all ports and their cursors share one budget.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Outages } from "../../../src/backup/rdb/outage.ts";
import { createNode } from "../../../src/runtime/node/create-any-node.ts";
import { unfriendlyBytes } from "../../unfriendly-data.ts";
import { useMode } from "../helpers/modes.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { type Endpoint, exportFrom, importInto, startStandalone } from "../migration/servers.ts";

const HOST = "127.0.0.1";
const MIB = 1024 * 1024;
const BUDGET_BYTES = 4 * MIB;

async function open(port: number): Promise<Socket> {
  const socket = connect(port, HOST).on("error", () => {});
  onTestFinished(() => void socket.destroy());
  await once(socket, "connect");
  return socket;
}

const numberOf = async (client: Redis, name: string) =>
  Number(new RegExp(`${name}:(\\d+)`).exec(await client.info("all"))![1]);

async function start() {
  const any = `${HOST}:0`;
  const ports = { listen: any, webListen: any, statsListen: any, memcachedListen: any };
  const node = await createNode({ ...ports, inFlightBudget: BUDGET_BYTES });
  const client = new Redis(node.address);
  onTestFinished(() => {
    client.disconnect();
    return node.close();
  });
  const held = () => numberOf(client, "mem_clients_normal");
  const metric = async (direction: string) => {
    const text = await (await fetch(`http://${HOST}:${node.statsAddress!.port}/metrics`)).text();
    return Number(new RegExp(`pending_bytes.direction="${direction}". (\\d+)`).exec(text)![1]);
  };
  return { node, client, held, metric };
}

it("the unread replies of memcached clients count, and delay large replies on other ports", async () => {
  const { node, client, held, metric } = await start();
  await client.set("large", unfriendlyBytes(1, MIB));
  const stalled = await open(node.memcachedAddress!.port);
  stalled.write("get large\r\n".repeat(40));
  await until(async () => (await held()) >= MIB / 4);
  await client.config("SET", "in-flight-budget", "1mb");
  const others = await Promise.all([1, 2, 3, 4].map(() => open(node.memcachedAddress!.port)));
  for (const socket of others) socket.write("get large\r\n".repeat(40));
  await until(async () => (await metric("output")) > MIB);
  await client.config("SET", "stalled-request-ms", 200);
  expect((await client.getBuffer("large"))!.length).toBe(MIB);
  await until(async () => (await numberOf(client, "evicted_clients")) !== 0);
});

it("incomplete HTTP bodies count, and one that is alone may exceed the budget", async () => {
  const { node, client, metric } = await start();
  await client.config("SET", "in-flight-budget", "1mb");
  const { port } = node.webAddress!;
  const post = async (bytes: number) => {
    const request = { method: "POST", body: "x".repeat(bytes) };
    return (await fetch(`http://${HOST}:${port}/set/key`, request)).status;
  };
  const socket = await open(port);
  socket.write(`POST /set/key HTTP/1.1\r\nHost: x\r\nContent-Length: ${3 * MIB}\r\n\r\n`);
  socket.write(Buffer.alloc(2 * MIB));
  await until(async () => (await metric("input")) === 2 * MIB);
  expect([await post(MIB), await post(1000)]).toEqual([503, 200]);
  socket.destroy();
  await until(async () => (await metric("input")) === 0);
  expect(await post(2 * MIB)).toBe(200);
});

it("a subscriber that reads 64 KiB every 100 ms outlasts one that has stalled", async () => {
  const { node, client } = await start();
  const [slow, stalled] = await Promise.all([open(node.address.port), open(node.address.port)]);
  slow.write("SUBSCRIBE slow\r\n");
  stalled.write("SUBSCRIBE stalled\r\n");
  await Promise.all([once(slow, "data"), once(stalled, "data")]);
  stalled.pause();
  slow.on("data", () => sleep(100, slow.pause()).then(() => slow.resume()));
  const text = unfriendlyBytes(2, MIB / 4);
  for (let left = 40; left > 0; left--)
    for (const channel of ["slow", "slow", "stalled"]) await client.publish(channel, text);
  await until(async () => (await numberOf(client, "evicted_clients")) !== 0);
  expect(await client.pubsub("NUMSUB", "slow", "stalled")).toEqual(["slow", 1, "stalled", 0]);
});

describe("an export with a small budget", () => {
  async function startSource() {
    const source = await startStandalone({ inFlightBudget: MIB });
    for (const seed of [1, 2, 3])
      await source.client.set(`large${seed}`, unfriendlyBytes(seed, 1.25 * MIB));
    return source;
  }

  async function importedCopy(source: Endpoint): Promise<string> {
    const path = join(temporaryFolder(), "dump.rdb");
    await exportFrom(source, path);
    return importInto(await startStandalone(), path);
  }

  const part = async ({ client }: Endpoint, cursor: string, index: number) =>
    ((await client.call("DUMPPART", "large1", cursor, index)) as string[])[0]!;

  function spyOnPause() {
    const pause = vi.spyOn(Outages.prototype, "pause");
    onTestFinished(() => pause.mockRestore());
    return pause;
  }

  it("has the digests of values that exceed the budget, also beside other state", async () => {
    const source = await startSource();
    await source.client.client("SETNAME", "n".repeat(MIB));
    expect(await importedCopy(source)).toMatch(/verified 3 keys$/);
  });

  it("waits for the cursor of another client, and then has all digests", async () => {
    const [source, pause] = [await startSource(), spyOnPause()];
    let cursor = await part(source, "0", 0);
    const summary = importedCopy(source);
    await until(() => pause.mock.calls.length !== 0);
    for (let index = 1; cursor !== "0"; index++) cursor = await part(source, cursor, index);
    expect(await summary).toMatch(/verified 3 keys$/);
  });

  it("is complete but not verified if that cursor outlasts the wait", async () => {
    const source = await startSource();
    spyOnPause().mockResolvedValue(false);
    await part(source, "0", 0);
    expect(await importedCopy(source)).toMatch(/^imported 3 keys.*the file has no digests/);
  });
});

describe.each(["standalone", "strict", "ring"] as const)("at a %s node,", (mode) => {
  const connectTo = useMode(mode, { inFlightBudget: BUDGET_BYTES }, mode === "ring" ? 2 : 1);

  it("a cursor of DUMPPART counts, outlasts its connection, and leaves no space for another", async () => {
    const [client, reader] = [connectTo(), connectTo()];
    await client.set("{a}large", unfriendlyBytes(3, 3 * MIB));
    const part = async (from: Redis, cursor: string, index: number) =>
      ((await from.call("DUMPPART", "{a}large", cursor, index)) as string[])[0]!;
    let cursor = "0";
    await until(async () => {
      // A new cluster has the command once it has switched to the newest format.
      cursor = await part(reader, "0", 0).catch(() => "0");
      return cursor !== "0";
    });
    await reader.quit();
    const held = [client, connectTo(1)].map((one) => numberOf(one, "mem_clients_state"));
    expect(Math.max(...(await Promise.all(held)))).toBeGreaterThanOrEqual(3 * MIB);
    await expect(part(client, "0", 0)).rejects.toThrow(/^ERR .*in-flight-budget/);
    for (let index = 1; cursor !== "0"; index++) cursor = await part(client, cursor, index);
    expect(await numberOf(client, "mem_clients_state")).toBeLessThan(MIB);
  });

  it("the transaction after a refused WATCH does not run", async () => {
    const [client, holder] = [connectTo(), connectTo()];
    await holder.client("SETNAME", "n".repeat(BUDGET_BYTES));
    await expect(client.watch("{a}".padEnd(20_000, "k"))).rejects.toThrow(/^OOM /);
    expect(await client.multi().set("{a}key", "1").exec()).toBe(null);
    expect(await client.multi().set("{a}key", "1").exec()).toEqual([[null, "OK"]]);
  });
});
