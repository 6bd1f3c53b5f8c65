// Tests that a snapshot is acknowledged only when the disk has it, as the fsync mode promises.
import { expect, it } from "vitest";
import { NOTHING_TAKEN, type StreamBytes } from "../../../src/native-snapshot/snapshot.ts";
import { sinkOnDisk } from "../../../src/native-snapshot/stored-snapshots.ts";
import type { FsyncMode } from "../../../src/store/disk/persisted-table.ts";
import { PersistedStore } from "../store/disk/persisted.ts";

const VALUE = "v".repeat(10_000);

async function start(fsync: FsyncMode) {
  const node = new PersistedStore({ fsync });
  await node.begin();
  const take = async () => {
    node.harness.run("SET", "k", VALUE);
    return NOTHING_TAKEN;
  };
  const sink = sinkOnDisk({ take }, node.harness.store, node.table);
  async function verdict(): Promise<string> {
    let outcome: string | undefined;
    sink.take({} as StreamBytes, "sender").then(
      () => (outcome = "OK"),
      ({ code }) => (outcome = code),
    );
    while (outcome === undefined) await node.runtime.advance(1);
    return outcome;
  }
  return { node, verdict };
}

it.each([
  ["always", "a power failure"],
  ["everysec", "a kill"],
  ["no", "a kill"],
] as const)("with fsync %s, an acknowledged stream survives %s", async (fsync, fault) => {
  const { node, verdict } = await start(fsync);
  node.disk.delayMs = 100;
  expect(await verdict()).toBe("OK");
  expect(node.table.unsyncedBytes === 0).toBe(fsync === "always");
  node.kill();
  if (fault === "a power failure") node.disk.losePower();
  expect(new PersistedStore({ disk: node.disk }).harness.run("GET", "k")).toBe(VALUE);
});

it("refuses a stream that does not fit on the disk, also when it is sent again", async () => {
  const { node, verdict } = await start("everysec");
  node.disk.maxBytes = node.disk.usedBytes;
  expect([await verdict(), await verdict()]).toEqual(Array(2).fill("ENTROPY_NOT_APPLIED"));
});

it("refuses a stream that ends after the node has closed its files", async () => {
  const { node, verdict } = await start("everysec");
  await node.close();
  expect(await verdict()).toBe("ENTROPY_NOT_APPLIED");
});
