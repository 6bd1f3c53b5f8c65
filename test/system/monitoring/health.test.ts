// Tests that node.health(), `ringlet status` and the metrics give the same verdict.
import { expect, it, onTestFinished } from "vitest";
import { defineCell } from "../../../src/collections/collections.ts";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { ELECTION, freePorts } from "../helpers/cluster-harness.ts";
import { runInProcess } from "../helpers/run-in-process.ts";

const host = "127.0.0.1";
const ANY = { host, port: 0 };

it("reports a standalone node, until it is closed", async () => {
  const node = await createNode({ listen: false });
  onTestFinished(() => node.close());
  expect(await node.health()).toMatchObject({ status: "healthy", data: { members: 0 } });
  await node.close();
  await expect(node.health()).rejects.toMatchObject({ code: "CLOSED" });
});

it("is at risk with one copy of each key", async () => {
  const node = await createNode({
    data: false,
    listen: false,
    cluster: { tokens: "0", listen: ANY },
  });
  onTestFinished(() => node.close());
  await node.ready();
  await expect.poll(node.health).toMatchObject({
    summary: "At risk: the only member is up, but each key has only one copy.",
  });
});

it.each([
  ["strict", "the Raft group of the strict databases"],
  ["default", "the Raft group default"],
])("is at risk when the group %s has one voter", async (group, name) => {
  const ports = await freePorts(3);
  const seeds = ports.map((port, rack) => `${host}:${port}:r${rack}:dc:0`);
  const nodes = await Promise.all(
    ports.map((port, i) =>
      createNode({
        data: false,
        ...ELECTION,
        listen: ANY,
        statsListen: ANY,
        strict: "all",
        cluster: { datacenter: "dc", rack: `r${i}`, tokens: "0", seeds, listen: { host, port } },
      }),
    ),
  );
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  await Promise.all(nodes.map((node) => node.ready()));
  const [first, , last] = nodes as [Node, Node, Node];
  await defineCell({ name: "cell", type: "text@1" }).writer(first);
  await expect.poll(last.health).toMatchObject({
    status: "healthy",
    availability: { members: 1, machines: 0 },
    data: { members: 1, machines: 0 },
  });

  await first.execute(["RINGLET", "GROUP", "LEAD", "dc/r0/0", group]);
  for (const voter of ["dc/r1/0", "dc/r2/0"]) {
    await first.execute(["RINGLET", "GROUP", "REMOVE", voter, group]);
  }
  const summary = `At risk: all 3 members are up, but ${name} has only one voter.`;
  await expect.poll(last.health).toMatchObject({ summary, data: { members: 0 } });
  const { code, stdout } = await runInProcess(["status", last.url]);
  expect(code).toBe(0);
  expect(stdout.replace(/\s+/g, " ")).toContain(`${summary} Availability: cannot lose any member`);
  const metrics = await (await fetch(`http://${host}:${last.statsAddress!.port}/metrics`)).text();
  expect(metrics).toContain('ringlet_cluster_health{status="at-risk"} 1');
  expect(metrics).toContain('ringlet_cluster_failure_tolerance{of="data",unit="members"} 0');

  const limitedBy = expect.stringContaining(`${host}:${first.address.port} is down`);
  await first.close();
  await expect.poll(last.health).toMatchObject({ availability: { members: -1, limitedBy } });
});
