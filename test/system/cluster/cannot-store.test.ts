// Tests what status, the log and the metrics say about nodes that cannot store writes.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { testDirectory } from "../helpers/certificates.ts";
import { type ClusterMember, places } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { fillAndDelete } from "./cannot-store.ts";
import { startInProcess } from "./in-process.ts";

it("does not count a ring member at its ceiling, or without its directory", async () => {
  const { whenFull, usedBytes } = await fillAndDelete(["--write-consistency", "dc_quorum"]);
  expect(whenFull).toMatch(/^Degraded: .* Availability: cannot lose any member/);
  const capacityMib = Number(/Capacity: ([\d.]+) MiB/.exec(whenFull)![1]);
  expect(Math.abs(capacityMib - usedBytes / 2 ** 20)).toBeLessThan(3);
});

it("exports all keys at a full member or fails, for a user who may only read", async () => {
  const cluster = await startInProcess({
    places: places(2),
    flagsOf: (i) => ["--maxmemory", i === 1 ? "1mb" : "1gb"],
  });
  await cluster.ready();
  const [large, small] = cluster.members as [ClusterMember, ClusterMember];
  const user = "ACL SETUSER reader on >word ~* +@read +@connection +function|dump +ft._dump";
  expect(await small.send(user.split(" "))).toEqual(["+OK\r\n"]);
  for (let key = 0; key < 20; key++) await large.send(["SET", key, "x".repeat(100_000)]);
  await expect
    .poll(async () => (await small.send(["INFO", "ring"]))[0])
    .toContain("members_lacking_writes:1");
  const folder = testDirectory();
  const url = `redis://reader:word@127.0.0.1:${small.port}`;
  const exportTo = (name: string) =>
    runInProcess(["snapshot", "export", join(folder, name), "--node", url]);
  const { stdout, stderr } = await exportTo("whole.rdb");
  expect(stdout, stderr).toContain("exported 20 keys");
  await large.stop();
  expect((await exportTo("partial.rdb")).stderr).toContain("the file could be incomplete");
  expect(existsSync(join(folder, "partial.rdb"))).toBe(false);
  await cluster.stop();
});

it.each([{}, { strict: "all" }])(
  "reports a standalone node at its ceiling: %j",
  async (options) => {
    await using node = await createNode(
      orInMemory({ ...options, listen: false, memoryCeiling: "16mb" }),
    );
    const fill = async () => {
      for (let key = 0; key < 200; key++) await node.set(`${key}`, "x".repeat(100_000));
    };
    await expect(fill()).rejects.toThrow("OOM");
    expect((await node.health()).summary).toMatch(/^Degraded: .* is out of memory/);
    await node.execute(["FLUSHALL"]);
    expect((await node.health()).status).toBe("healthy");
  },
);
