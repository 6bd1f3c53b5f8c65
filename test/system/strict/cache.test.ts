/** Tests through sockets that a strict cache behaves the same at every member. */
import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { sendTo } from "../cluster/in-process-ring.ts";
import { until } from "../helpers/until.ts";
import { startNodes } from "./targets.ts";

const keys = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}:${i}`);

let nodes: Node[];
let follower: Node;
beforeAll(async () => {
  const cache = { maxmemory: "1mb", maxmemoryPolicy: "allkeys-lfu" } as const;
  nodes = await startNodes(3, { strict: "all", ...cache });
  // This command needs the newest log version.
  for (const node of nodes) {
    await until(
      async () => !(await sendTo(node, [["DUMPPART", "none", 0]]))[0]!.includes("log version"),
    );
    if (!node.served.dispatcher.strict!.group.leads) follower = node;
  }
});
afterAll(() => Promise.all(nodes.map((node) => node.close())));

it("keeps the keys that are read only at a follower", async () => {
  const write = (names: string[]) =>
    sendTo(
      follower,
      names.map((key) => ["SET", key, "x".repeat(2000)]),
    );
  const hot = keys("hot", 10);
  await write(hot);
  await until(async () => {
    await sendTo(follower, Array(100).fill(["MGET", ...hot]));
    const counters = nodes.flatMap((node) =>
      hot.map((key) => node.execute(["OBJECT", "FREQ", key])),
    );
    return (await Promise.all(counters)).every((counter) => Number(counter) > 7);
  });
  for (let round = 0; round < 12; round++) await write(keys(`cold${round}`, 100));
  await until(async () => ((await follower.execute(["DBSIZE"])) as number) < 600);
  expect(await follower.execute(["EXISTS", ...hot])).toBe(hot.length);
  await follower.execute(["FLUSHALL"]);
});

it("keeps a loaded script for transactions, and a script that a follower only reads with", async () => {
  const digestOf = (code: string) => createHash("sha1").update(code).digest("hex");
  const send = async (...commands: string[][]) => (await sendTo(follower, commands)).at(-1);
  const loaded = "return redis.call('INCR', KEYS[1])";
  await send(["SCRIPT", "LOAD", loaded]);
  let round = 0;
  const others = () => keys(`${round++}`, 300).map((name) => ["EVAL", `return '${name}'`, "0"]);
  // The follower reports the read on its next tick, which clients cannot observe.
  await until(async () => {
    const read = `return ${round}`;
    await send(["EVAL", read, "0"], ...others(), ["EVALSHA_RO", digestOf(read), "0"]);
    await sleep(300);
    return (await send(...others(), ["SCRIPT", "EXISTS", digestOf(read)])) === "*1\r\n:1\r\n";
  });
  const call = ["EVALSHA", digestOf(loaded), "1", "b"];
  expect(await send(["MULTI"], ["INCR", "a"], call, ["EXEC"])).toBe("*2\r\n:1\r\n:1\r\n");
  expect(await send(["SCRIPT", "REFRESH", digestOf(loaded)])).toMatch(/unknown subcommand/i);
});
