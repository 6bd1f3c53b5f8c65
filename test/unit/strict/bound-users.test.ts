// Users that are bound to databases, in strict shards and beside a member of release 0.9.0.
import { expect, it, vi } from "vitest";
import type { LogScripts } from "../../../src/strict/scripts/scripts.ts";
import { leadersFirst, startCluster } from "../doors/watch/watched-cluster.ts";

const BIND = "ACL SETUSER u on nopass ~* &* +@all db=1";
const CALL = "EVAL|return redis.pcall(unpack(ARGV))|1";
const error = (text: RegExp) => ({ error: expect.stringMatching(text) });

it("a binding holds for commands and scripts that run in another shard", async () => {
  const cluster = await startCluster("shards");
  const [node] = cluster.nodes;
  await (await cluster.connect(node!)).run(BIND);
  const client = await cluster.connect(node!);
  const denied = error(/^NOPERM No permissions to access database/);
  await client.run("AUTH u x");
  // These keys are in different shards.
  for (const key of ["a", "b"]) expect(await client.run(`INCR ${key}`)).toEqual(denied);
  await client.run("SELECT 1");
  for (const key of ["a", "b"]) {
    expect(await client.run(`${CALL}|${key}|INCR|${key}`)).toBe(1);
    expect(await client.run(`${CALL}|${key}|MOVE|${key}|0`)).toEqual(denied);
    expect(await client.run("MULTI", `${CALL}|${key}|SELECT|0`, "EXEC")).toEqual([denied]);
  }
});

it("a pipelined SELECT changes the rules of the fast path", async () => {
  const cluster = await startCluster("strict");
  const client = await cluster.connect(leadersFirst(cluster)[0]!);
  await client.run(`${BIND} (~* +@read +select db=2)`, "AUTH u x", "SELECT 1");
  client.send("INCR n", "SELECT 2", "INCR n", "MULTI", "SELECT 1", "INCR n", "EXEC");
  await cluster.until(() => client.replies.length === 7);
  expect(client.replies.slice(0, 3)).toEqual([1, "OK", error(/^NOPERM/)]);
  expect(client.replies.at(-1)).toEqual(["OK", 2]);
});

it("a member of 0.9.0 prevents new bindings, and never has to repeat a bound script", async () => {
  const cluster = await startCluster("strict");
  const leader = leadersFirst(cluster)[0]!;
  const [admin, client] = [await cluster.connect(leader), await cluster.connect(leader)];
  await admin.run(BIND);
  const script = `${CALL}|n|INCR|n`;
  const { supervisor } = leader.served!.dispatcher.strict!.store!.scripts as LogScripts;
  const needsLog = vi.spyOn(supervisor, "unrepeatable");
  expect(await client.run("AUTH u x", "SELECT 1", script)).toBe(1);
  expect(needsLog).not.toHaveBeenCalled();

  const support = vi
    .spyOn(leader.served!.node.ring!, "bindsDatabases", "get")
    .mockReturnValue("no");
  expect(await client.run(script)).toEqual(error(/^NOPERM until all members are upgraded/));
  expect(await admin.run("ACL SETUSER v db=2")).toEqual(error(/a member runs release 0\.9\.0/));
  expect(await admin.run("ACL SETUSER u -keys")).toBe("OK");

  support.mockReturnValue("unknown");
  expect(await client.run(script)).toBe(2);
  expect(needsLog).toHaveBeenCalled();
});
