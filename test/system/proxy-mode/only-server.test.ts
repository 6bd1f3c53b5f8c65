/** Tests that a node whose only backend refuses commands reports that it is not ready. */

import { createServer } from "node:net";
import { Redis } from "ioredis";
import { expect, it, onTestFinished } from "vitest";
import { loadCodec } from "../../../src/runtime/node/codec.ts";
import { type ServedNode, serveBefore } from "../helpers/in-process.ts";
import { freePort } from "../helpers/other-servers.ts";
import { CuttableProxy } from "../helpers/proxy.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { clientOf } from "./redis-ring.ts";

const codec = loadCodec();

/** A server that answers each command as `answer` says, by its name in lower case. */
async function startServer(answer: (name: string) => string) {
  const server = createServer((socket) => {
    let held = Buffer.alloc(0);
    socket.on("error", () => {});
    socket.on("data", (bytes) => {
      held = Buffer.concat([held, bytes]);
      const { commands, consumed } = codec.parseRequests(held);
      const names = commands.map(([name]) => Buffer.from(name!).toString().toLowerCase());
      held = held.subarray(consumed);
      socket.write(names.map((name) => `${answer(name)}\r\n`).join(""));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  return { entry: `127.0.0.1:${(server.address() as { port: number }).port}:1` };
}

async function readiness({ statsUrl }: ServedNode): Promise<string> {
  const answer = await fetch(`${statsUrl}/readyz`);
  return `${answer.status} ${await answer.text()}`;
}

it("a node is not ready while its backend refuses reads or writes, and reports the backend's error", async () => {
  const writes = new Set(["set", "setrange"]);
  let refusal = "";
  let refusesReads = false;
  const server = await startServer((name) => {
    const isRefused = refusal !== "" && (refusesReads || writes.has(name));
    return isRefused ? `-${refusal}` : name === "get" ? "$-1" : "+OK";
  });
  const node = await serveBefore(server, 0);
  expect(await readiness(node)).toBe("200 ready\n");
  const refusals = [
    "LOADING Redis is loading the dataset in memory",
    "READONLY You can't write against a read only replica.",
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk.",
    "NOREPLICAS Not enough good replicas to write.",
    "OOM command not allowed when used memory > 'maxmemory'.",
    "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
    "BUSY Redis is busy running a script.",
  ];
  for (const said of refusals) {
    for (refusesReads of [true, false]) {
      refusal = said;
      const reason = `503 refusing: the backend refuses commands: ${said}\n`;
      expect(await readiness(node)).toBe(reason);
    }
    refusal = "";
    expect(await readiness(node)).toBe("200 ready\n");
  }
  // A permission error is intended by the operator, and does not affect readiness.
  refusal = "NOPERM No permissions to access a key";
  expect(await readiness(node)).toBe("200 ready\n");
});

it("a node is not ready while its backend is a replica, and is ready again afterwards", async (context) => {
  const port = await freePort();
  const server = await RestartableServer.redis(context, { port });
  const node = await serveBefore(server, 0);
  const own = new Redis({ port, host: "127.0.0.1" });
  onTestFinished(() => own.disconnect());
  await own.replicaof("127.0.0.1", String(await freePort()) as never);
  await until(async () => (await readiness(node)).includes("READONLY"));
  const overview = await (await fetch(`${node.statsUrl}/console/overview`)).json();
  expect(overview.notReady).toContain("READONLY");
  await own.replicaof("NO", "ONE");
  await until(async () => (await readiness(node)) === "200 ready\n");
});

it("a node follows a failover of its backend without a readiness probe", async (context) => {
  const [old, next] = [
    await RestartableServer.redis(context),
    await RestartableServer.redis(context),
  ];
  const endpoint = await CuttableProxy.start(old.port);
  const client = clientOf(await serveBefore({ entry: `127.0.0.1:${endpoint.port}:1` }, 0));
  await client.set("key", "old");
  endpoint.leadTo(next.port);
  await clientOf(old).call("REPLICAOF", "127.0.0.1", next.port);
  await expect(client.set("key", "new")).rejects.toThrow("READONLY");
  await expect.poll(() => client.set("key", "new").catch(String)).toBe("OK");
  expect(await clientOf(next).get("key")).toBe("new");
});
