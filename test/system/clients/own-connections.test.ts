/** The limits on clients do not reach the connections that a node opens itself. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { startNode } from "../helpers/harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { connect, HOST, runLines, startStandalone } from "../migration/servers.ts";

const built: typeof import("../../../src/runtime/node/exports.ts") = await import(
  join(import.meta.dirname, "../../../dist/lib/node.js")
);

it("saves and migrates at maxclients, and only MIGRATE waits for a pause", async () => {
  const dir = temporaryFolder();
  const node = connect((await startNode({ flags: ["--dir", dir, "--maxclients", "2"] })).port);
  const other = connect(node.port).client;
  const target = await startStandalone();
  await other.set("key", "1");
  await runLines(node, "XADD stream * a 1", "CLIENT PAUSE 60000 WRITE", "SAVE", "CLIENT UNPAUSE");
  expect(existsSync(`${dir}/dump.rdb`)).toBe(true);
  await runLines(target, "CLIENT PAUSE 60000 WRITE");
  const moved = other.migrate(HOST, target.port, "key", 0, 60_000);
  await until(async () => (await target.client.info()).includes("blocked_clients:1"));
  await runLines(node, "CLIENT PAUSE 60000 WRITE");
  expect(await node.client.call("CLIENT", "KILL", "NAME", "migrate")).toBe("0");
  await runLines(target, "CLIENT UNPAUSE");
  await until(async () => (await node.client.info()).includes("blocked_clients:1"));
  expect(await node.client.exists("key")).toBe("1");
  await runLines(node, "CLIENT UNPAUSE");
  expect(await moved).toBe("OK");
  expect(await node.client.exists("key")).toBe("0");
});

it.for(["createNode", "joinCluster"] as const)(
  "closes a connection of %s() only by its ID",
  async (start) => {
    const port = await freePort();
    const limits = { maxclients: 1, timeout: 1 };
    const node = await built[start]({
      listen: `${HOST}:${port}`,
      data: temporaryFolder(),
      ...limits,
    });
    onTestFinished(() => node.close());
    await node.ready();
    await node.set("key", "1");
    const { client } = connect(port);
    const idOfFirst = async () =>
      /id=(\d+)/.exec(`${await client.call("CLIENT", "LIST", "NAME", "embedded")}`)![1]!;
    const id = await idOfFirst();
    const popped = node.execute(["BLPOP", "list", "0"]);
    await until(async () => (await client.info()).includes("blocked_clients:1"));
    expect(await client.call("CLIENT", "KILL", "TYPE", "normal")).toBe("0");
    await new Promise((resolve) => client.once("close", resolve));
    await client.rpush("list", "a");
    expect(await popped).toHaveLength(2);
    expect(await idOfFirst()).toBe(id);
    expect(await client.call("CLIENT", "KILL", "ID", id)).toBe("1");
    expect(await node.del("key")).toBe(1);
  },
);
