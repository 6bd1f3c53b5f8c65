/** What scripts observe of the commands of log version 8 while a cluster has older members. */
import { expect, it } from "vitest";
import { LOG_VERSION } from "../../../src/base/log-version.ts";
import { encodeTransaction } from "../../../src/strict/log/transaction.ts";
import { Cluster, proposalOf } from "./cluster-under-test.ts";

const { bloomFilters, bloomCategories } = LOG_VERSION;

it.each([
  [bloomFilters - 1, "-ERR Unknown Redis command called from script"],
  [bloomFilters, ":1"],
])("BF.ADD in a script, with a member that supports log version %i", async (version, reply) => {
  const cluster = await Cluster.start({ versions: [bloomFilters, bloomFilters, version] });
  const code = "return redis.pcall('BF.ADD', KEYS[1], 'a')";
  expect(await cluster.run(cluster.leader, "EVAL", code, "1", "seen")).toBe(reply);
});

it.each([
  [bloomCategories - 1, "allowed refused"],
  [bloomCategories, "refused allowed"],
])("the ACL categories of BF.* in a script follow log version %i", async (version, verdicts) => {
  const cluster = await Cluster.start({ versions: [bloomCategories, bloomCategories, version] });
  const code = `
    local function verdict(name)
      return type(redis.pcall(name, KEYS[1], 'a')) == 'table' and 'refused' or 'allowed'
    end
    redis.call('SET', KEYS[2], verdict('BF.EXISTS') .. ' ' .. verdict('BF.ADD'))`;
  const proposal = proposalOf(["EVAL", code, "2", "seen", "verdicts"]);
  const commands = ["-@all", "+@write", "-@slow", "+@fast", "+set"];
  const permissions = JSON.stringify(["app", [{ commands, keys: [["*", "RW"]], channels: [] }]]);
  const bytes = encodeTransaction({
    commands: [{ database: 0, request: proposal.bytes }],
    permissions,
  });
  await cluster.send(cluster.leader, { ...proposal, isTransaction: true, bytes })();
  await cluster.advance(1000);
  for (const seat of cluster.seats) expect(seat.holds("GET", "verdicts")).toContain(verdicts);
});
