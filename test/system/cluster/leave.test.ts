// Embedded members that leave their cluster: node.leave(), leaveOnStop and `ringlet leave`.
import { expect, it } from "vitest";
import type { CreateNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { runRinglet } from "../harness.ts";
import { expectKeys, peersCluster, rackSizes, settled, writeKeys } from "./peers-cluster.ts";

async function clusterOf(count: number, all: CreateNodeOptions = {}) {
  const cluster = await peersCluster(count, false, all);
  const join = (n: number, through: number, own: CreateNodeOptions = {}) =>
    cluster.start(n, [], { peers: undefined, join: [cluster.addresses[through]!], ...own });
  return { ...cluster, join };
}

it("grows from one founder to three copies, and keeps the data as the members leave", async () => {
  const { start, join, logOf } = await clusterOf(4, { strictDatabases: "1" });
  const first = await start(0, [0], { replicas: 3 });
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
  const first = await start(0, [0]);
  const second = await join(1, 0);
  await settled([first, second]);
  expect(logOf(1)).toContain("keeps only one copy of each key");
  await writeKeys(first);
  const { stdout } = await runRinglet(["leave", addresses[1]!, "--node", second.url]);
  expect(stdout).toContain("the change is complete");
  expect(second.served.node.ring!.keeper.mayExit).toBe(true);
  await second.close();
  await settled([first]);
  await expectKeys(first);
});
