/** What scripts observe of the commands of log version 8 while a cluster has older members. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { Cluster } from "./cluster-under-test.ts";

const { bloomFilters } = LOG_VERSION;

it.each([
  [bloomFilters - 1, "-ERR Unknown Redis command called from script"],
  [bloomFilters, ":1"],
])("BF.ADD in a script, with a member that supports log version %i", async (version, reply) => {
  const cluster = await Cluster.start({ versions: [bloomFilters, bloomFilters, version] });
  const code = "return redis.pcall('BF.ADD', KEYS[1], 'a')";
  expect(await cluster.run(cluster.leader, "EVAL", code, "1", "seen")).toBe(reply);
});
