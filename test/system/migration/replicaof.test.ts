/** REPLICAOF on a standalone node, against real servers. */

import { describe, expect, it } from "vitest";
import { breadth } from "../../breadth.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { expectSameData, moreWrites, startLoad, startSource } from "./migration.ts";
import { connect, type Endpoint, HOST, runLines, startStandalone } from "./servers.ts";

const READONLY = /READONLY You can't write against a read only replica/;

async function follow({ client }: Endpoint, port: number): Promise<void> {
  expect(await client.replicaof(HOST, port)).toBe("OK");
  await until(async () => (await client.info()).includes("master_link_status:up"));
}

/** Waits until the replica has acknowledged all writes, which also tests REPLCONF GETACK. */
async function caughtUp({ client }: Endpoint): Promise<void> {
  await client.incr("barrier");
  expect(await client.wait(1, 0)).toBe("1");
}

/** migration.test.ts follows each server with the same code. */
const SERVERS = ["redis-8.8", "valkey-9.1", "redis-server"] as const;

describe("REPLICAOF", () => {
  it.for(SERVERS.slice(0, breadth(2, 3)))(
    "follows %s under load and across a cut connection",
    async (name, context) => {
      const source = await startSource(context, name, "--repl-backlog-size", "100mb");
      const node = await startStandalone(name === "redis-8.8" ? { data: temporaryFolder() } : {});
      await node.client.set("replaced", "1");
      const proxy = await CuttableProxy.start(source.port);
      const stopLoad = startLoad(source, 11);
      await follow(node, proxy.port);
      await moreWrites(source);
      proxy.cut();
      await moreWrites(source);
      await stopLoad();
      await caughtUp(source);
      expect(await source.client.info("stats")).toMatch(/sync_full:1\s+sync_partial_ok:1\s/);
      expect(await node.client.replicaof("NO", "ONE")).toBe("OK");
      await expectSameData(source, node);
    },
  );

  it("makes the node read-only until NO ONE, and reports its role", async (context) => {
    const source = await startSource(context, "redis-server");
    await runLines(source, "SET key 1", "ACL SETUSER mover on >s3cret ~* +@all");
    await source.client.config("SET", "requirepass", "other");
    const node = await startStandalone({ password: "own" });
    const { client } = node;
    const blocked = connect(node.port, "own").client.blpop("list", 0).catch(String);
    await until(async () => (await client.info()).includes("blocked_clients:1"));
    const script = "redis.call('GET', 'key') return redis.call('SET', 'key', '2')";
    await client.eval(script, 0);
    await client.replicaof(HOST, source.port);
    expect(await blocked).toContain("UNBLOCKED");
    expect(await client.role()).toEqual(["slave", HOST, `${source.port}`, "connect", "-1"]);
    await client.config("SET", "masteruser", "mover", "masterauth", "s3cret");
    await until(async () => (await client.role())[3] === "connected");
    expect(await client.replicaof(HOST, source.port)).toMatch(/^OK Already connected/);
    expect(await source.client.info()).toContain(`port=${node.port}`);
    await expect(client.set("key", "2")).rejects.toThrow(READONLY);
    await expect(connect(node.port, "own").client.del("key")).rejects.toThrow(READONLY);
    await expect(client.eval(script, 0)).rejects.toThrow(READONLY);
    await expect(client.call("FUNCTION", "FLUSH")).rejects.toThrow(READONLY);
    await expect(client.multi().set("key", "2").exec()).rejects.toThrow("EXECABORT");
    expect(await client.eval("return redis.call('GET', 'key')", 0)).toBe("1");
    await client.slaveof("no", "one");
    expect(await client.role()).toEqual(["master", "0", []]);
    await client.set("key", "2", "PX", 1);
    await until(async () => (await client.get("key")) === null);
  });

  it("leaves expiry to the primary", async (context) => {
    const source = await startSource(context, "redis-server");
    const node = await startStandalone();
    const proxy = await CuttableProxy.start(source.port);
    await follow(node, proxy.port);
    proxy.leadTo(node.port);
    proxy.cut();
    await source.client.multi().set("key", "1", "PX", 20).incr("key").persist("key").exec();
    await source.client.set("gone", "1", "PX", 20);
    await until(async () => (await source.client.get("gone")) === null);
    proxy.leadTo(source.port);
    await caughtUp(source);
    expect(await node.client.mget("key", "gone")).toEqual(["2", null]);
  });

  it("stops at a command that it cannot apply, and keeps its copy until it is promoted", async (context) => {
    const source = await startSource(context, "redis-server", "--databases", "32");
    const node = await startStandalone();
    await follow(node, source.port);
    await source.client.multi().set("key", "1").set("other", "1").move("key", 20).exec();
    await until(async () => (await node.client.info()).includes("master_link_error:"));
    await expect(node.client.get("other")).rejects.toThrow(/^MASTERDOWN .*cannot apply MOVE "key"/);
    await node.client.replicaof("NO", "ONE");
    expect((await node.client.keys("*")).sort()).toEqual(["key", "other", "ringlet:migration"]);
    expect(await node.client.hget("ringlet:migration", "state")).toBe("failed");
  });

  it("refuses bad addresses, and a node with strict databases", async () => {
    const { client } = await startStandalone();
    await expect(client.replicaof(HOST, 70_000)).rejects.toThrow("ERR Invalid master port");
    await expect(client.replicaof("a\r\nb:1", 1)).rejects.toThrow("ERR Invalid master host");
    expect(await client.replicaof("NO", "ONE")).toBe("OK");
    const strict = await startStandalone({ strict: "all" });
    await expect(strict.client.replicaof(HOST, strict.port)).rejects.toThrow("use ringlet migrate");
  });
});
