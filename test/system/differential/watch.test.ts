// Compares with redis-server which changes to watched keys abort EXEC. One client watches, and
// others change the keys.
import type { NetConnectOpts } from "node:net";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { type RunningNode, startNode } from "../helpers/harness.ts";
import { requireFound } from "../helpers/programs.ts";
import { RawClient } from "./raw-client.ts";
import { RedisServer, redisServerPath } from "./redis-server.ts";
import { WATCH_CHANGES } from "./watch-changes.ts";

let node: RunningNode;
let redis: RedisServer | undefined;
beforeAll(async () => {
  node = await startNode({ keep: true });
  if (redisServerPath !== undefined) redis = await RedisServer.start();
});
afterAll(async () => {
  await node.stop();
  await redis?.stop();
});

/** Runs a change between WATCH and EXEC, and returns EXEC's reply. */
async function execAfter(server: NetConnectOpts, change: string): Promise<string> {
  const [watcher, other] = [await RawClient.connect(server), await RawClient.connect(server)];
  await other.send([["FLUSHALL"], ["SET", "there", 1]]);
  await watcher.send([["WATCH", "k", "there"]]);
  for (const command of change.split(" ; ")) {
    if (command !== "GONE") {
      await other.send([command.split(" ").map((word) => (word === "''" ? "" : word))]);
      continue;
    }
    while ((await other.send([["EXISTS", "k"]]))[0] !== ":0\r\n");
  }
  const replies = await watcher.send([["MULTI"], ["PING"], ["EXEC"]]);
  watcher.close();
  other.close();
  return replies[2]!;
}

it.for(WATCH_CHANGES)("EXEC replies as redis-server does after: %s", async (change, context) => {
  const advice = "redis-server is missing: apt-get install redis-server";
  const { path } = requireFound(context, redis, advice);
  const ours = await execAfter({ host: node.host, port: node.port, noDelay: true }, change);
  expect(ours).toBe(await execAfter({ path }, change));
});

it("WATCH ignores other keys, however many are created and deleted", async () => {
  const connect = () => RawClient.connect({ host: node.host, port: node.port, noDelay: true });
  const [watcher, other] = [await connect(), await connect()];
  const watched = Array.from({ length: 100 }, (_, i) => `watched:${i}`);
  await watcher.send([["WATCH", ...watched]]);
  for (let round = 0; round < 20; round++) {
    const keys = Array.from({ length: 2000 }, (_, i) => `key:${round}:${i}`);
    await other.send([...keys.map((key) => ["SET", key, 1]), ["DEL", ...keys]]);
  }
  expect((await watcher.send([["MULTI"], ["PING"], ["EXEC"]]))[2]).toBe("*1\r\n+PONG\r\n");
  await watcher.send([["WATCH", ...watched]]);
  await other.send([
    ["SET", watched[77]!, 1],
    ["DEL", watched[77]!],
  ]);
  expect((await watcher.send([["MULTI"], ["PING"], ["EXEC"]]))[2]).toBe("*-1\r\n");
  watcher.close();
  other.close();
});

it("WATCH notices keys that are created and deleted over HTTP or by the in-process API", async () => {
  const free = { host: "127.0.0.1", port: 0 };
  const embedded = await createNode({ listen: free, webListen: free });
  onTestFinished(() => embedded.close());
  const watcher = await RawClient.connect({ ...embedded.address!, noDelay: true });
  onTestFinished(() => watcher.close());
  const exec = async () => (await watcher.send([["MULTI"], ["EXEC"]]))[1];

  await watcher.send([["WATCH", "k"]]);
  expect(await exec()).toBe("*0\r\n");
  await watcher.send([["WATCH", "k"]]);
  await embedded.set("k", "v");
  await embedded.execute(["DEL", "k"]);
  expect(await exec()).toBe("*-1\r\n");
  await watcher.send([["WATCH", "k"]]);
  for (const path of ["set/k/v", "del/k"]) {
    await fetch(`http://127.0.0.1:${embedded.webAddress!.port}/${path}`);
  }
  expect(await exec()).toBe("*-1\r\n");
});
