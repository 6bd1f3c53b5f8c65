/** LFU eviction through sockets, in every mode. */
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { sendTo } from "../cluster/in-process-ring.ts";
import { temporaryFolder } from "../helpers/restartable-server.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "../strict/targets.ts";

const VALUE = "x".repeat(2000);
const keys = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}:${i}`);

it.each([
  ["a standalone node", 1, {}],
  ["strict databases", 3, { strict: "all" }],
  ["a ring", 3, { cache: true }],
] as const)("frequently used keys survive eviction in %s", async (_, members, options) => {
  const nodes = await startNodes(members, { ...options, maxmemory: "1mb" });
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  for (const node of nodes)
    await node.execute(["CONFIG", "SET", "maxmemory-policy", "allkeys-lfu"]);
  const node = nodes.at(-1)!;
  const hot = keys("hot", 10);
  const write = (names: string[]) =>
    sendTo(
      node,
      names.map((key) => ["SET", key, VALUE]),
    );
  await write(hot);
  // Each member of a ring evicts by its own counters.
  for (const member of nodes) await sendTo(member, Array(200).fill(["MGET", ...hot]));
  expect(await node.execute(["OBJECT", "FREQ", "hot:0"])).toBeGreaterThan(5);
  for (let round = 0; round < 12; round++) await write(keys(`cold${round}`, 100));
  await until(async () => ((await node.execute(["DBSIZE"])) as number) < 600);
  expect(await node.execute(["EXISTS", ...hot])).toBe(hot.length);
});

it("keys that are loaded from disk start with the counter of a new key", async () => {
  const options = {
    listen: "127.0.0.1:0",
    data: temporaryFolder(),
    maxmemoryPolicy: "allkeys-lfu",
  } as const;
  const first = await createNode(options);
  await first.execute(["SET", "k", "v"]);
  await first.close();
  const second = await createNode(options);
  onTestFinished(() => second.close());
  // The counter has decayed if a minute has begun since the key was loaded.
  expect([4, 5]).toContain(await second.execute(["OBJECT", "FREQ", "k"]));
});
