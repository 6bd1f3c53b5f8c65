// Stock clients overwrite, delete and pop keys through HAProxy and through Sentinel, while the leader
// fails. faults.breadth.test.ts has more clients and faults. Runs alone.
import { it } from "vitest";
import { expectNoProblems, startBalancedCluster } from "./balanced-cluster.ts";

it("clients recover from a frozen leader, with no write undone and no job lost", async (context) => {
  const libraries = ["ioredis-6", "node-redis", "redis-py"] as const;
  const setup = await startBalancedCluster(context, { libraries, users: 1, pauseMs: 250 });
  await expectNoProblems(setup, [{ kind: "freeze", of: "leader", isBetweenCalls: true }]);
});
