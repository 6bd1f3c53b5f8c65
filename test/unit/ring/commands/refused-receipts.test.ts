// Tests that a receipt never acknowledges a write that lacks its quorum, and never repeats a write.

import { expect, it } from "vitest";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import { RECEIPT_BYTES } from "../../../../src/ring/commands/claims/receipts.ts";
import { PEER_PORT, type SimNode } from "../../../../src/sim/cluster.ts";
import { CALM_PATH } from "../../../../src/sim/network.ts";
import { placeOf, ringOf } from "../../cluster/membership/changing-ring.ts";
import { LIST, SIZE, storedSize, words } from "./large-collections.ts";
import { type RingOptions, startRing } from "./simulated-ring.ts";

const UNKNOWN = { error: expect.stringContaining("unknown") };
const LATENCY_MS = 5;
const MIB = 1024 ** 2;

/** Starts a ring without jitter, and connects a client to a replica that is not the executor. */
async function start({ settings, ...options }: RingOptions = {}) {
  const ring = await startRing({
    path: { ...CALM_PATH, jitterMs: 0 },
    latencyMs: (...hosts) => (hosts.includes("10.9.9.9") ? 0.01 : LATENCY_MS),
    settings: { requestTimeoutMs: 500, ...settings },
    ...options,
  });
  const [executor, sender, third] = ring.replicasOf("k") as [SimNode, SimNode, SimNode];
  const send = await ring.connect(sender);
  const run = async (line: string) => (await ring.finish(send(words(line))))[0];
  await run("SET first 0");
  return { ...ring, executor, sender, third, send, run };
}

function leaveFreeBytes({ served }: SimNode, bytes: number): void {
  const { settings, store } = served!.node;
  settings.set("maxMemoryBytes", store.counter("usedBytes") + bytes);
}

it("reports an unknown outcome if the replicas promise another executor after the offer", async () => {
  const { sender, third, send, world, finish } = await start();
  const reply = send(words("SET lock owner NX"));
  await world.advance(1);
  for (const node of [sender, third]) {
    const { promises } = ringOf(node).claims!;
    const ballot = promises.of(0).highest + 1;
    expect(promises.promise([0], ringOf(third).topology.self.index, ballot)).toBe(true);
  }
  expect(await finish(reply)).toEqual([UNKNOWN]);
});

it("reports an unknown outcome if only the last frame of a write has a quorum", async () => {
  const { sender, third, send, finish } = await start({ settings: { maxFrameBytes: MIB } });
  leaveFreeBytes(sender, 400_000);
  third.pause();
  // The two values exceed one frame together, and the member has memory for only the second.
  const lines = ["MULTI", "SETRANGE a 900000 x", "SETRANGE b 200000 x", "EXEC"];
  expect((await finish(send(...lines.map(words)))).at(-1)).toEqual(UNKNOWN);
  expect(sender.served!.node.store.databases[0]!.size).toBe(2);
});

it("does not mistake a refused write for a similar write of the same millisecond", async () => {
  const { sender, third, send, connect, world, finish } = await start();
  const other = await connect(third);
  leaveFreeBytes(sender, 3000);
  // Both writes start early in one millisecond, after the clock has passed all earlier stamps.
  await world.advance(Math.ceil(world.nowMs) + 1500.1 - world.nowMs);
  void other(words("SETRANGE a 2000 x"));
  await world.advance(0.2);
  third.pause();
  expect(await finish(send(words("SETRANGE b 2000 x")))).toEqual([UNKNOWN]);
  expect(sender.served!.node.store.databases[0]!.size).toBe(2);
});

it("confirms no receipt if the disk has failed since the acknowledgement", async () => {
  const { sender, finish, run } = await start({ disks: true, settings: { fsync: "always" } });
  const { receipts } = ringOf(sender).claims!;
  const receipt = new Uint8Array(RECEIPT_BYTES).fill(1);
  receipts.note(receipt);
  expect(await finish(receipts.confirm(receipt))).toBe(true);
  sender.disk!.onChange = (what) => {
    if (what.startsWith("sync")) throw new Error("EIO");
  };
  await run("SET other v");
  expect(await finish(receipts.confirm(receipt))).toBe(false);
});

it("waits for the additional owner of a moving range", async () => {
  const ring = await start({ areChanging: true });
  const { executor, third, cluster, finish, until, run } = ring;
  const host = "10.0.1.9";
  const adds = [{ address: { host, port: PEER_PORT }, instead: placeOf(third) }];
  await finish(ringOf(executor).keeper.memberRequests.change({ adds, removes: [] }));
  const added = cluster.join({ ...third.place, host });
  await until(() => ringOf(executor).replicasOf(fromLatin1("k")).beside !== undefined);
  for (const node of [third, added]) node.pause();
  expect(await run("INCR k")).toEqual(UNKNOWN);
});

it("runs a long removal once if it follows a write that still waits for its quorum", async () => {
  const { executor, third, send, connect, world, finish, run } = await start();
  await finish(send(...LIST.fill));
  await world.advance(100);
  const other = await connect(third);
  const keepWriting = async () => {
    for (let i = 0; i < 10; i++) await other(words("SET other v"));
  };
  void keepWriting();
  await world.advance(1);
  // A removal is long above 20,000 elements.
  const count = 20_001;
  expect(await run(`LTRIM k ${count} -1`)).toBe("OK");
  await world.advance(100);
  expect(storedSize(executor)).toBe(SIZE - count);
});
