/** MIGRATE between nodes and redis-server, in both directions. */
import { expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { InProcessRing } from "../cluster/in-process-ring.ts";
import { places } from "../helpers/cluster-harness.ts";
import { freePort } from "../helpers/other-servers.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { plain } from "../native-snapshot/channel-nodes.ts";
import { clientOf } from "../proxy-mode/redis-ring.ts";
import { startNodes } from "../strict/targets.ts";

const HOST = "127.0.0.1";

async function start(options: CreateNodeOptions = {}): Promise<Node> {
  const node = await createNode({ listen: `${HOST}:0`, ...options });
  onTestFinished(() => node.close());
  return node;
}

const ask = async (node: Node, ...command: (string | number)[]): Promise<unknown> =>
  plain(await node.execute(command).catch(({ message }) => message));

it("MIGRATE moves keys to redis-server and back", async (context) => {
  const server = await RestartableServer.redis(context);
  const client = clientOf(server);
  const node = await start({ password: "sesame" });
  await ask(node, "RPUSH", "list", "a", "b");
  await ask(node, "SET", "brief", "x", "PX", 1_000_000);
  await ask(node, "SET", "here", "1");
  const to = [HOST, server.port];
  expect(await ask(node, "MIGRATE", ...to, "list", 3, 5000)).toBe("OK");
  expect(await ask(node, "MIGRATE", ...to, "list", 3, 5000)).toBe("NOKEY");
  expect(await ask(node, "MIGRATE", ...to, "", 3, 5000, "KEYS", "brief", "none", "here")).toBe(
    "OK",
  );
  expect(await ask(node, "DBSIZE")).toBe(0);
  await client.select(3);
  expect(await client.lrange("list", 0, -1)).toEqual(["a", "b"]);
  expect(await client.pttl("brief")).toBeGreaterThan(900_000);
  // If the target key exists, both it and the source key are kept.
  await ask(node, "SET", "here", "2");
  expect(await ask(node, "MIGRATE", ...to, "here", 3, 5000)).toMatch(/replied with error: BUSYKEY/);
  expect(await ask(node, "MIGRATE", ...to, "here", 3, 5000, "COPY", "REPLACE")).toBe("OK");
  expect([await ask(node, "GET", "here"), await client.get("here")]).toEqual(["2", "2"]);
  await ask(node, "DEL", "here");

  const back = ["MIGRATE", HOST, node.address.port, "", 0, 5000];
  await expect(client.call(back[0] as string, ...back.slice(1), "KEYS", "list")).rejects.toThrow(
    "NOAUTH",
  );
  await client.call("MIGRATE", ...back.slice(1), "AUTH", "sesame", "KEYS", "list", "brief", "here");
  expect(await client.dbsize()).toBe(0);
  expect(await ask(node, "LRANGE", "list", 0, -1)).toEqual(["a", "b"]);
  expect(await ask(node, "PTTL", "brief")).toBeGreaterThan(900_000);
});

it("a failed MIGRATE reports the cause, and keeps the keys", async () => {
  const [node, locked] = [await start(), await start({ password: "sesame" })];
  await ask(node, "SET", "k", "v");
  const { port } = locked.address;
  expect(await ask(node, "MIGRATE", HOST, port, "k", 0, 5000)).toMatch(
    /replied with error: NOAUTH/,
  );
  expect(await ask(node, "MIGRATE", HOST, port, "k", 0, 5000, "AUTH", "x")).toMatch(/WRONGPASS/);
  expect(await ask(node, "MIGRATE", HOST, await freePort(), "k", 0, 5000)).toMatch(
    /^IOERR .*connecting/,
  );
  expect(await ask(node, "MIGRATE", HOST, port, "k", 0, 5000, "KEYS", "k")).toMatch(/empty string/);
  expect(await ask(node, "MIGRATE", HOST, port, "k", 0, 5000, "LATER")).toBe("ERR syntax error");
  expect(await ask(node, "GET", "k")).toBe("v");
  expect(await ask(node, "MIGRATE", HOST, port, "k", 0, 5000, "AUTH2", "default", "sesame")).toBe(
    "OK",
  );
  expect(await ask(locked, "GET", "k")).toBe("v");
});

it("MIGRATE loses no concurrent write, also in strict databases", async () => {
  const strict = await startNodes(3, { strict: "all" });
  onTestFinished(async () => {
    await Promise.all(strict.map((node) => node.close()));
  });
  await Promise.all(strict.map((node) => node.ready()));
  const target = await start();
  for (const from of [await start(), strict[1]!]) {
    await target.execute(["FLUSHALL"]);
    let sent = 0;
    let isMoving = true;
    const writing = (async () => {
      while (isMoving || sent < 50) {
        await from.execute(["RPUSH", "jobs", sent]);
        sent++;
      }
    })();
    for (let round = 0; round < 5; round++) {
      await from.execute(["RENAMENX", "jobs", `jobs:${round}`]).catch(() => {});
      const moved = await ask(
        from,
        "MIGRATE",
        HOST,
        target.address.port,
        "",
        0,
        5000,
        "KEYS",
        "jobs",
        `jobs:${round}`,
      );
      expect(moved).toMatch(/^(OK|NOKEY|ERR Target instance replied with error: BUSYKEY.*)$/);
      await target.execute(["RENAMENX", "jobs", `moved:${round}`]).catch(() => {});
    }
    isMoving = false;
    await writing;
    let found = 0;
    for (const node of [from, target]) {
      for (const key of (await ask(node, "KEYS", "*")) as string[])
        found += (await ask(node, "LLEN", key)) as number;
    }
    expect(found).toBe(sent);
  }
});

it("a ring without a quorum reports that, and does not report the key as missing", async () => {
  const ring = await InProcessRing.start(places(2), () => ({ readConsistency: "dc_quorum" }));
  onTestFinished(() => ring.close());
  const target = await start();
  const migrate = (key: string) =>
    ask(ring.node(0), "MIGRATE", HOST, target.address.port, key, 0, 5000);
  await ring.send(0, ["SADD", "empty", "a"], ["SREM", "empty", "a"], ["SADD", "kept", "a"]);
  expect(await migrate("empty")).toBe("NOKEY");
  await ring.stopMember(1);
  expect(await migrate("kept")).toMatch(/Failed to achieve Quorum/);
  expect(await ask(target, "DBSIZE")).toBe(0);
});
