// Tests the warning after the export of a full Durable Object.
import { expect, it } from "vitest";
import { restoreNote } from "../../../../src/backup/rdb/fit-memory.ts";
import { NodeConnection } from "../../../../src/backup/rdb/node-connection.ts";

it.each([
  ["a standalone object", "0", "needs more shards or a higher ceilingBytes"],
  ["a region", "1", "needs a higher ceilingBytes"],
])("the warning for %s names only what it supports", async (_, ringEnabled, advice) => {
  const info = {
    os: "Workers",
    ring_enabled: ringEnabled,
    isolate_id: "1",
    mem_allocator: "ringlet",
    used_memory: "45000000",
    kernel_memory_ceiling_bytes: String(64 * 2 ** 20),
  };
  const node: NodeConnection = Object.create(NodeConnection.prototype);
  node.info = async () => new Map(Object.entries(info));
  expect(await restoreNote([node])).toContain(advice);
});
