// Tests that a region confirms the writes of another region only when it has stored all of them.
import { expect, it } from "vitest";
import type { SettingValues } from "../../../src/base/settings/setting-table.ts";
import { Ledger, type LedgerState, newLedgerState } from "../../../src/regions/ledger.ts";
import { places } from "../../../src/sim/cluster.ts";
import { startRing } from "../ring/commands/simulated-ring.ts";
import { wake } from "./awake.ts";

const NO_ALARM = { setAlarm() {}, deleteAlarm() {} };

/** Starts two regions without hints, and completes a first delivery, which always copies. */
async function start(settings: Partial<SettingValues> = {}) {
  const ring = await startRing({
    places: places({ enam: 1, weur: 1 }),
    disks: true,
    settings: { hintBytes: 0, repairIntervalMs: 0, ...settings },
  });
  await ring.until(() => ring.nodes.every(({ served }) => !served!.node.ring!.isCatchingUp));
  const [near, far] = ring.nodes;
  const [sender, receiver] = [wake(near), wake(far)];
  const send = await ring.connect(near);
  const write = async (key: string) => {
    expect(await ring.finish(send(["SET", key, "v"]))).toEqual(["OK"]);
    expect(sender.isDone).toBe(false);
  };
  /** Waits until the sender could delete its alarm, and returns the receiver's number of keys. */
  const keysWhenDone = async () => {
    await ring.until(() => sender.isDone);
    return far.served!.node.store.databases[0]!.size;
  };
  await write("first");
  expect(await keysWhenDone()).toBe(1);
  return { ...ring, near, far, sender, receiver, write, keysWhenDone };
}

it("delivers the writes that a congested link has not sent", async () => {
  const ring = await start({ maxLinkPendingRequests: 16 });
  const { near, far, network, write, keysWhenDone } = ring;
  network.block(near.host, far.host);
  for (let i = 0; i < 40; i++) await write(`key${i}`);
  network.unblock(near.host, far.host);
  expect(await keysWhenDone()).toBe(41);
});

it("repeats a delivery whose link has closed", async () => {
  const { near, far, network, world, separate, sender, write, keysWhenDone } = await start();
  network.block(near.host, far.host);
  await write("k");
  await world.advance(300);
  const heal = separate(near, far);
  await world.advance(300);
  expect(sender.isDone).toBe(false);
  heal();
  network.unblock(near.host, far.host);
  expect(await keysWhenDone()).toBe(2);
});

it("waits for the disk of the receiver", async () => {
  const { far, world, sender, write, keysWhenDone } = await start();
  far.disk!.delayMs = 1000;
  await write("k");
  expect(await world.until(() => sender.isDone, 500)).toBe(false);
  expect(await keysWhenDone()).toBe(2);
});

it("keeps a full region from confirming or serving until it has the refused write", async () => {
  const { far, world, sender, receiver, write, keysWhenDone } = await start();
  const { settings } = far.served!.node;
  settings.set("maxMemoryBytes", 1);
  await write("k");
  await world.advance(500);
  expect([sender.isDone, receiver.canServe]).toEqual([false, false]);
  settings.set("maxMemoryBytes", 0);
  expect([await keysWhenDone(), receiver.canServe]).toEqual([2, true]);
});

it("holds a PUBLISH for an unreachable region only until its first failed dial", async () => {
  const { near, far, world, separate, receiver } = await start();
  const hold = () => far.served!.dispatcher.untilLinked!("publish");
  separate(near, far);
  await world.advance(3000);
  expect(hold()).toBeDefined();
  receiver.dialFailed("enam");
  await world.advance(3000);
  expect(receiver.mayDial).toBe(false);
  expect(hold()).toBeUndefined();
});

it("covers the writes of a region that crashes after it has slept with an unfinished delivery", () => {
  let stored = newLedgerState("enam");
  const save = (state: LedgerState) => {
    stored = structuredClone(state);
  };
  const open = (newestStamp: bigint) => {
    const parts = { storage: { ...NO_ALARM, save }, runtime: { now: () => 0 }, idleMs: 60_000 };
    const ledger = new Ledger(parts, structuredClone(stored));
    ledger.open(newestStamp);
    return ledger;
  };
  const first = open(0n);
  first.noteWrite(1n);
  first.close();
  open(1n).noteWrite(2n);
  expect(open(2n).written).toBe(2n);
});
