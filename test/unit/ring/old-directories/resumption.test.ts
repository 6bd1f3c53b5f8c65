// Tests what a member on an old disk must not pass on when it returns to the cluster.
import { expect, it } from "vitest";
import { forgetOldTable } from "../../../../src/ring/old-directories/records.ts";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { MemoryPersistence } from "../../../../src/store/memory-persistence.ts";
import { AREA } from "../../../../src/store/persistence.ts";
import { ringOf } from "../../cluster/membership/changing-ring.ts";
import { SimulatedRing } from "../simulated-ring.ts";

/** A gap is long if it exceeds three quarters of `repairSettleMs`. */
const SETTLE_MS = 4000;

async function start() {
  const settings = { acceptDataLoss: true, repairSettleMs: SETTLE_MS, maxStampAheadMs: 1000 };
  const facts = { disks: true, areChanging: true };
  const ring = await SimulatedRing.start(places({ dc1: 2 }), settings, facts);
  const [intact, old] = ring.nodes as [SimNode, SimNode];
  const resume = async () => {
    const hasResumed = () =>
      ring.cluster.log.some(({ message }) => message.includes("--accept-data-loss"));
    old.start();
    await ring.until(() => hasResumed() && !ringOf(old).rollback.isOld);
  };
  return { ring, intact, old, resume };
}

it("a member that resumes reads nothing from its old table before it has merged", async () => {
  const { ring, intact, old, resume } = await start();
  const client = await ring.connect(intact);
  await client.run("SET k old");
  await ring.settle(1500);
  const image = await old.copyDisk();
  await client.run("SET k new");
  await ring.settle(1500);
  await old.restoreDisk(image);
  ring.network.delay(intact.host, old.host, 20);
  await resume();
  await ring.until(() => ringOf(old).peers[0]!.session !== undefined);
  expect(await (await ring.connect(old)).run("GET k")).toBe("new");
});

it("a member that resumes after a long gap drops its hints", async () => {
  const { ring, intact, old, resume } = await start();
  intact.crash("process");
  await ring.settle();
  await (await ring.connect(old)).run("SET k hinted");
  await ring.settle(1500);
  const image = await old.copyDisk();
  intact.start();
  await ring.whole();
  await ring.settle(SETTLE_MS);
  await old.restoreDisk(image);
  await resume();
  await ring.whole();
  await ring.settle(500);
  expect(ringOf(old).hints.counts).toMatchObject({ delivered: 0, dropped: { forgotten: 1 } });
});

it("a member that refills its table loses its hints, which could restore deleted keys", async () => {
  const persistence = new MemoryPersistence();
  const [hint, member] = [Uint8Array.of(AREA.hints, 1), Uint8Array.of(AREA.members, 1)];
  const value = Uint8Array.of(1);
  await persistence.write([hint, member].map((key) => ({ kind: "put", key, value })));
  await forgetOldTable(persistence, 0);
  expect([await persistence.get(hint), await persistence.get(member)]).toEqual([undefined, value]);
});
