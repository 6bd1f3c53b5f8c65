// Embedded members that leave their cluster: node.leave(), leaveOnStop and `ringlet leave`.
import { expect, it, vi } from "vitest";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { runRinglet, startRinglet } from "../helpers/harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";
import { expectKeys, peersCluster, rackSizes, settled, writeKeys } from "./peers-cluster.ts";

async function clusterOf(count: number, all: CreateNodeOptions = {}) {
  const cluster = await peersCluster(count, false, all);
  const join = (n: number, through: number, own: CreateNodeOptions = {}) =>
    cluster.start(n, [], { peers: undefined, join: [cluster.addresses[through]!], ...own });
  return { ...cluster, join };
}

it("grows from one founder to three copies, and keeps the data as the members leave", async () => {
  const { start, join, logOf } = await clusterOf(4, { strict: "1" });
  const first = await start(0, [0]);
  await first.ready();
  await writeKeys(first);
  const second = await join(1, 0, { leaveOnStop: true });
  await settled([first, second]);
  const third = await join(2, 0);
  await settled([first, second, third]);
  expect(rackSizes(first)).toEqual([1, 1, 1]);
  expect(logOf(1)).not.toContain("only one copy");

  // The fourth member shares the first rack, and then moves to the rack of the second.
  const fourth = await join(3, 0);
  await settled([first, second, third, fourth]);
  await second.close();
  await settled([first, third, fourth]);
  expect(rackSizes(first)).toEqual([1, 1, 1]);

  await Promise.all([first.leave(), third.leave(), first.closed]);
  await settled([fourth]);
  await expect(fourth.leave()).rejects.toThrow("would lose all data");
  await expectKeys(fourth);
}, 120_000);

it("warns of a single copy, and returns from ringlet leave when the data has moved", async () => {
  const { start, join, logOf, addresses } = await clusterOf(2);
  const first = await start(0, [], { peers: undefined, tokens: "0" });
  const second = await join(1, 0);
  await settled([first, second]);
  expect(logOf(1)).toContain("keeps only one copy of each key");
  await writeKeys(first);
  const { stdout } = await runRinglet(["leave", addresses[1]!, "--node", second.url]);
  expect(stdout).toContain("the change is complete");
  // The application does nothing, and the removed member closes by itself.
  expect(await second.closed).toBeUndefined();
  expect(logOf(1)).toContain("has been removed from its cluster");
  await settled([first]);
  await expectKeys(first);
});

it("prints whom ringlet leave waits for, and a command that continues without that member", async () => {
  const { start, addresses } = await clusterOf(3);
  const nodes = await Promise.all([0, 1, 2].map((n) => start(n, [0, 1, 2])));
  await settled(nodes);
  await writeKeys(nodes[0]!);
  const rings = nodes.map(({ served }) => served.node.ring!);
  await until(() => rings.every(({ keeper }) => !keeper.decisions.lacksVotes));
  const { keeper, topology } = rings[2]!;
  // The member stops before it has delivered its writes.
  vi.spyOn(keeper.lastWrites, "wait", "get").mockReturnValue({});
  const at = ["--node", nodes[0]!.url];
  const copy = `${topology.self.datacenter}/${topology.self.rack}`;
  const leave = startRinglet(["leave", addresses[2]!, "--lose-copy", copy, ...at]);
  await until(
    () => keeper.document.change !== undefined,
    () => leave.stderr,
  );
  await nodes[2]!.close();
  await until(
    () => leave.stderr.includes(`It waits for ${addresses[2]}, which`),
    () => leave.stderr,
  );
  const [, decision] = /`ringlet (.*)`/.exec(leave.stderr)!;
  expect((await runInProcess(["status", ...at])).stdout).toContain(decision);
  expect(await runInProcess([...decision!.split(" "), ...at])).toMatchObject({ code: 0 });
  expect((await leave.ended).stdout).toContain("the change is complete");
  await expectKeys(nodes[1]!);
}, 120_000);
