// Removes a member that has hints for a replica which it cannot reach.
import { expect, it, vi } from "vitest";
import { places, type SimNode } from "../../../../src/sim/cluster.ts";
import { SimulatedRing } from "../../ring/simulated-ring.ts";
import { begin, dismiss, placeOf, ringOf } from "./changing-ring.ts";

const SETTINGS = {
  // Repair would hide a missing copy.
  repairIntervalMs: 0,
  requestTimeoutMs: 1000,
  maxStampAheadMs: 1000,
  pingIntervalMs: 200,
  linkTimeoutMs: 600,
  reconnectMaxMs: 100,
  dialTimeoutMs: 300,
};
const KEYS = Array.from({ length: 60 }, (_, i) => `${i}:key`);

const keysOn = (node: SimNode) => node.served!.node.store.databases[0]!.size;

/** Starts three racks. The first has two members, and its executor is going to leave. */
async function start() {
  const racks = places({ dc1: 3 });
  const extra = { ...racks[0]!, host: "10.1.1.1", tokens: "2000000000" };
  const ring = await SimulatedRing.start([...racks, extra], SETTINGS);
  const [leaving, neighbour, other, heir] = ring.nodes as [SimNode, SimNode, SimNode, SimNode];
  const removes = [placeOf(leaving)];
  const remove = () => begin(ring, { adds: [], removes });
  /** Writes through the leaving member, after a replica has lost it and has copied its writes. */
  const writeWithout = async (replica: SimNode) => {
    ring.network.block(leaving.host, replica.host);
    ring.network.block(replica.host, leaving.host);
    await ring.settle(3000);
    const writer = await ring.connect(leaving);
    await writer.run("RINGLET CONSISTENCY DC_ONE");
    for (const key of KEYS) expect(await writer.run(`SET ${key} v`)).toBe("OK");
    await ring.settle();
    expect(keysOn(replica)).toBeLessThan(KEYS.length);
  };
  return { ring, other, neighbour, heir, leaving, remove, writeWithout };
}

it.each([
  { role: "heir", wasDead: false },
  { role: "neighbour", wasDead: true },
] as const)(
  "the $role of a leaving member gets the writes that the member made during the change",
  async ({ role, wasDead }) => {
    const { ring, leaving, heir, remove, writeWithout, [role]: replica } = await start();
    if (wasDead) {
      ring.partition("block", leaving);
      await ring.settle(12_000);
      ring.partition("unblock", leaving);
      await ring.whole();
    }
    const { keeper } = ringOf(heir);
    // The change stays in the step "copying", as it does while votes move.
    const hold = vi.spyOn(keeper.followers, "haveLetGo").mockReturnValue(false);
    await remove();
    await ring.until(() => keeper.document.change?.step === "copying");
    await writeWithout(replica);
    hold.mockRestore();
    await dismiss(ring, leaving);
    await ring.whole();
    expect(keysOn(replica)).toBe(KEYS.length);
  },
);

it("the removal of a dead member copies its last writes, and not what others wrote later", async () => {
  const { ring, leaving, neighbour, other, remove, writeWithout } = await start();
  await writeWithout(neighbour);
  leaving.crash("process");
  await ring.settle(12_000);
  // A copy of one member's writes includes all collections that have changed.
  const client = await ring.connect(other);
  await client.run(...KEYS.map((key) => `HSET later:${key} f ${"v".repeat(5000)}`));
  await remove();
  await ring.until(() => ringOf(other).keeper.document.change?.step === "reading");
  const sent = vi.spyOn(ring.network, "copy");
  await dismiss(ring, leaving);
  await ring.whole();
  expect(keysOn(neighbour)).toBe(2 * KEYS.length);
  expect(sent.mock.calls.reduce((sum, [bytes]) => sum + bytes.length, 0)).toBeLessThan(150_000);
});
