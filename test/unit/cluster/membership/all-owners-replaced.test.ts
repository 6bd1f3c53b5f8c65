// Tests the commands that are in flight when one change replaces every replica of their keys.
import { expect, it } from "vitest";
import { isError, type Reply } from "../../../../src/sim/client/replies.ts";
import { PEER_PORT } from "../../../../src/sim/cluster.ts";
import { CALM_PATH } from "../../../../src/sim/network.ts";
import { type Connection, QUORUM, SimulatedRing, THREE } from "../../ring/simulated-ring.ts";
import { begin, placeOf, ringOf } from "./changing-ring.ts";

it.each([
  ["INCR", ["INCR k"]],
  ["SET", ["SET k 1"]],
  ["GET", ["GET k"]],
  ["HINCRBYFLOAT", ["HINCRBYFLOAT k field 1"]],
  ["script", ["EVAL|return redis.call('INCR', KEYS[1])|1|k"]],
  ["transaction", ["MULTI", "INCR k", "EXEC"]],
  ["WATCH", ["WATCH k", "UNWATCH"]],
])("a former owner answers every %s while all owners are replaced at once", async (_, commands) => {
  const ring = await SimulatedRing.start(THREE, QUORUM);
  const owners = [...ring.nodes];
  const connections: Connection[] = [];
  for (const owner of owners) connections.push(await ring.connect(owner));
  ring.path = { ...CALM_PATH, latencyMs: 5, jitterMs: 5 };
  const heirs = owners.map(({ place }, i) => ({ ...place, host: `10.0.9.${i + 1}` }));
  const adds = owners.map((owner, i) => ({
    address: { host: heirs[i]!.host, port: PEER_PORT },
    instead: placeOf(owner),
  }));
  await begin(ring, { adds, removes: [] });
  await ring.settle();
  for (const heir of heirs) ring.cluster.join(heir);
  let remaining = owners.length;
  for (const owner of owners) ringOf(owner).keeper.onLeave(() => remaining--);

  const replies: Reply[] = [];
  const isAnswered = (one: Connection) => one.replies.length === commands.length;
  for (const connection of connections) connection.send(...commands);
  for (let ms = 0; ms < 20_000 && remaining === owners.length; ms += 5) {
    await ring.settle(5);
    for (const connection of connections.filter(isAnswered)) {
      replies.push(...connection.replies.splice(0));
      connection.send(...commands);
    }
  }
  expect(remaining).toBeLessThan(owners.length);
  await ring.until(() => connections.every(isAnswered));
  replies.push(...connections.flatMap((one) => one.replies));
  expect(replies.flat().filter(isError)).toEqual([]);
  if (commands.join().includes("INCR")) {
    const counts = replies
      .map(Number)
      .filter(Number.isFinite)
      .sort((a, b) => a - b);
    expect(counts).toHaveLength(replies.length / commands.length);
    expect(counts).toEqual(counts.map((_, i) => i + 1));
  }
});
