// Tests a real member whose machine boots with a fast clock. test/unit/cluster/peers/ has the variants.
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { linked } from "../helpers/linked.ts";

const run = (node: Node, line: string) => node.execute(line.split(" "));

async function whole(nodes: Node[]): Promise<Node[]> {
  await Promise.all(nodes.map((node) => node.ready()));
  await linked(nodes);
  return nodes;
}

/**
 * Writes to a ring, and stops it. Restarts the first member with a fast clock, corrects the clock after
 * `meanwhile`, and restarts the others.
 */
async function reboot(zones: string[], lines: string[], meanwhile?: (node: Node) => Promise<void>) {
  const folder = testDirectory();
  const addresses = (await freePorts(zones.length)).map((port) => `127.0.0.1:${port}`);
  const peers = addresses.map((address, at) => `${address}@${zones[at]}`);
  const start = async (dynListen: string) => {
    const data = join(folder, `${addresses.indexOf(dynListen)}`);
    const node = await createNode({ peers, dynListen, data, listen: false, strict: false });
    onTestFinished(() => node.close());
    return node;
  };
  const before = await whole(await Promise.all(addresses.map(start)));
  for (const line of lines) await run(before[0]!, line);
  await Promise.all(before.map((node) => node.close()));

  const realNow = Date.now;
  Date.now = () => realNow() + 3_600_000;
  let fast: Node;
  try {
    fast = await start(addresses[0]!);
    await meanwhile?.(fast);
  } finally {
    Date.now = realNow;
  }
  return whole([fast, ...(await Promise.all(addresses.slice(1).map(start)))]);
}

it("keeps a lock and a counter when a member loads its files with a fast clock", async () => {
  const nodes = await reboot(["a", "b", "c"], ["SET lock first NX EX 600", "SET count 5 EX 600"]);
  for (const [at, node] of nodes.entries()) {
    expect(await run(node, "SET lock second NX")).toBeNull();
    expect(await run(node, "INCR count")).toBe(6 + at);
  }
});

it("finds a document again that a fast clock has hidden in a datacenter of one member", async () => {
  const lines = ["FT.CREATE index SCHEMA n NUMERIC", "HSET session n 1", "EXPIRE session 600"];
  const count = async (node: Node) => (await run(node, "FT.SEARCH index *")).get("total_results");
  const [first] = await reboot(["east/a", "west/a"], lines, async (node) => {
    await node.ready();
    expect(await count(node)).toBe(0);
  });
  await expect.poll(() => count(first!)).toBe(1);
});
