// Tests what status, the log and the metrics say about nodes that cannot store writes.
import { expect, it } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { fillAndDelete } from "./cannot-store.ts";

it("does not count a ring member at its ceiling, or without its directory", async () => {
  const { whenFull, usedBytes } = await fillAndDelete(["--write-consistency", "dc_quorum"]);
  expect(whenFull).toMatch(/^Degraded: .* Availability: cannot lose any member/);
  const capacityMib = Number(/Capacity: ([\d.]+) MiB/.exec(whenFull)![1]);
  expect(Math.abs(capacityMib - usedBytes / 2 ** 20)).toBeLessThan(3);
});

it.each([{}, { strict: "all" }])(
  "reports a standalone node at its ceiling: %j",
  async (options) => {
    await using node = await createNode({ ...options, listen: false, memoryCeiling: "16mb" });
    const fill = async () => {
      for (let key = 0; key < 200; key++) await node.set(`${key}`, "x".repeat(100_000));
    };
    await expect(fill()).rejects.toThrow("OOM");
    expect((await node.health()).summary).toMatch(/^Degraded: .* is out of memory/);
    await node.execute(["FLUSHALL"]);
    expect((await node.health()).status).toBe("healthy");
  },
);
