// Tests that CLIENT LIST follows the commands on every fast path.
import { expect, it, onTestFinished } from "vitest";
import { RawClient } from "../differential/raw-client.ts";
import { serveBefore } from "../helpers/in-process.ts";
import { RestartableServer } from "../helpers/restartable-server.ts";
import { type StrictOptions, startNodes } from "../strict/targets.ts";
import { expectTrafficCounters } from "./client-traffic.ts";

it.each<[string, number, StrictOptions]>([
  ["a standalone node", 1, {}],
  ["a node with keyspace notifications", 1, { notifyKeyspaceEvents: "KEA" }],
  ["strict databases", 1, { strict: "all" }],
  ["a ring", 2, {}],
])("shows the last command and the traffic of a client of %s", async (_, members, options) => {
  const nodes = await startNodes(members, options);
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  for (const node of nodes) await node.ready();
  for (const { address } of nodes) await expectTrafficCounters(address!);
});

it("shows them in proxy mode, but not the name of an unknown command", async (context) => {
  const { host, port } = await serveBefore(await RestartableServer.redis(context), 0);
  await expectTrafficCounters({ host, port });
  const [client, watcher] = await Promise.all([0, 1].map(() => RawClient.connect({ host, port })));
  onTestFinished(() => [client, watcher].forEach((one) => void one!.close()));
  await client!.send([["x user=forged"]]);
  expect((await watcher!.send([["CLIENT", "LIST"]]))[0]).not.toContain("forged");
});
