// Tests batches whose keys get different owners while the executor looks at the replicas.

import { expect, it, vi } from "vitest";
import { takersOf } from "../../../../src/cluster/placement/topology.ts";
import { decodeBatch, decodeWrite, FRAME } from "../../../../src/link/frame.ts";
import type { Reply } from "../../../../src/sim/client/replies.ts";
import { startRing } from "./simulated-ring.ts";

it("sends each write to the owners of its own key", async () => {
  const ring = await startRing({ latencyMs: () => 5, areChanging: true });
  const executor = ring.replicasOf("n")[0]!;
  const port = executor.served!.node.ring!;
  const send = port.send.bind(port);
  let [writes, misdirected] = [0, 0];
  vi.spyOn(port, "send").mockImplementation((members, frame, ...rest) => {
    const isBatch = frame instanceof Uint8Array && frame[4] === FRAME.batch;
    for (const write of isBatch ? decodeBatch(frame).writes : []) {
      const owners = takersOf(port.replicasOf(decodeWrite(write).key));
      writes++;
      if (owners.some((one) => one !== port.topology.self && !members.includes(one))) misdirected++;
    }
    return send(members, frame, ...rest);
  });
  const connections = [];
  for (let i = 0; i < 8; i++) connections.push(await ring.connect(executor));
  const replies: Reply[] = [];
  let isOver = false;
  const clients = connections.map(async (pipeline, client) => {
    const commands = Array.from({ length: 8 }, (_, i) => [
      "INCR",
      `key${((i + client * 3) % 8) * 7}`,
    ]);
    while (!isOver) {
      replies.push(...(await pipeline(...commands)));
      // The clients pause for different times, so that some look is always in progress.
      for (let turn = 0; turn < client % 4; turn++) await pipeline(["PING"]);
    }
  });
  ring.cluster.join({ host: "10.0.1.9", datacenter: "dc1", rack: "rack1", tokens: "" });
  await ring.until(() => ring.nodes.length === 4 && ring.cluster.isWhole);
  isOver = true;
  await ring.finish(Promise.all(clients));
  expect(writes).toBeGreaterThan(0);
  expect({ misdirected, errors: replies.filter((reply) => typeof reply !== "number") }).toEqual({
    misdirected: 0,
    errors: [],
  });
});
