// Tests that a long command in a ring delays the commands on other keys, but fails none. Time is virtual.
import { expect, it } from "vitest";
import { isError } from "../../../../src/sim/client/replies.ts";
import { keepSending, runLongCommand, warningsOf, work } from "../blocked-member.ts";
import { QUORUM, SimulatedRing, THREE } from "../simulated-ring.ts";

const COMMANDS = ["SET a 1", "GET a", "INCR n", "LRANGE l 0 -1", "RPUSH l x", "MGET a n", "DBSIZE"];
const SETTINGS = { ...QUORUM, requestTimeoutMs: 1000 };

it("commands wait for a long command on their executor and then on the other replicas", async () => {
  const ring = await SimulatedRing.start(THREE, SETTINGS);
  const [executor, ...replicas] = ring.executorFirst("n");
  const stop = await keepSending(ring, COMMANDS);
  const since = ring.world.nowMs;
  await runLongCommand(ring, [executor], 7000);
  await runLongCommand(ring, replicas, 7000);
  await ring.settle(300);
  await runLongCommand(ring, replicas, 3000);
  await runLongCommand(ring, [executor], 3000);
  expect(await stop()).toEqual([]);
  expect(warningsOf(ring, since)).toEqual([]);
});

it("the kernel and the host report progress in the middle of a long command", async () => {
  const ring = await SimulatedRing.start(THREE, SETTINGS);
  const [executor, other] = ring.executorFirst("a");
  const client = await ring.connect(executor);
  const { node } = executor.served!;
  const numbers = Array.from({ length: 20_000 }, (_, n) => String(n));
  client.sendWords(["SADD", "{a}set", ...numbers]);
  await client.read();
  // Each report seems to take 20 ms.
  const process = executor.process!;
  const [monotonic, report] = [process.monotonic.bind(process), node.traps.onProgress];
  let skewMs = 0;
  process.monotonic = () => monotonic() + skewMs;
  node.traps.onProgress = (bytes) => {
    skewMs += 20;
    report(bytes);
  };
  const session = other.served!.node.ring!.linkTo(node.ring!.topology.self)!;
  for (const words of [
    ["RENAME", "{a}set", "{a}renamed"],
    ["JSON.SET", "{a}json", "$", `[${Array(10).fill(numbers)}]`],
  ]) {
    const before = session.workedAt;
    client.sendWords(words);
    expect(await client.read()).toBe("OK");
    await ring.settle(200);
    expect(session.workedAt, words[0]).toBeGreaterThan(before);
  }
});

it("commands time out as usual if the members freeze during a long command", async () => {
  const ring = await SimulatedRing.start(THREE, SETTINGS);
  const [executor, ...replicas] = ring.executorFirst("n");
  const clients = [await ring.connect(executor), await ring.connect(executor)];
  await clients[0]!.run("INCR n");
  for (const node of replicas) node.pause();
  clients[0]!.send("INCR n");
  clients[1]!.send("SET a 1");
  await work(ring, replicas, 2000);
  expect(clients.flatMap(({ replies }) => replies)).toEqual([]);
  await ring.settle(1300);
  expect(clients.flatMap(({ replies }) => replies).map(isError)).toEqual([true, true]);
  await ring.settle(4000);
  expect(warningsOf(ring, 0)).toContain("A member is considered dead.");
});
