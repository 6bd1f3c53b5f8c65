// Tests what clients see at a follower that has worked in batches, with whole nodes in virtual time.
import { expect, it } from "vitest";
import { groupOf, strictRing } from "../../cluster/membership/strict-ring.ts";
import { THREE } from "../../ring/simulated-ring.ts";

const HEARTBEAT_MS = 200;
/** Longer than a follower takes to become idle. */
const IDLE_MS = 30 * HEARTBEAT_MS;

async function start() {
  const settings = { groupHeartbeatMs: HEARTBEAT_MS, groupElectionMs: 6 * HEARTBEAT_MS };
  const ring = await strictRing(THREE, settings, { disks: false });
  const leader = ring.nodes.find((node) => groupOf(node).leads)!;
  const follower = ring.nodes.find((node) => node !== leader)!;
  const [writer, client] = [await ring.connect(leader), await ring.connect(follower)];
  await ring.settle(IDLE_MS);
  const { idle } = groupOf(follower);
  expect(idle.mayLag).toBe(true);
  return { ring, writer, client, idle };
}

it("the first stale read at an idle follower sees the last write", async () => {
  const { ring, writer, client } = await start();
  await writer.run("SET key old");
  await ring.settle(2 * HEARTBEAT_MS);
  await writer.run("SET key new");
  expect(await client.run("READONLY", "GET key")).toBe("new");
});

it.each(["SUBSCRIBE channel", "READONLY"])(
  "a follower stays prompt while a silent client has sent %s",
  async (command) => {
    const { ring, client, idle } = await start();
    await client.run(command);
    await ring.settle(IDLE_MS);
    expect(idle.mayLag).toBe(false);
    client.close();
    await ring.settle(IDLE_MS);
    expect(idle.mayLag).toBe(true);
  },
);

it("a PING does not wake an idle follower", async () => {
  const { client, idle } = await start();
  await client.run("PING");
  expect(idle.mayLag).toBe(true);
});
