// Tests the refusal of members that run a release before 0.9.0.
import { expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../../src/base/logger.ts";
import { joinCluster } from "../../../../src/cluster/membership/joiner.ts";
import type { Capability } from "../../../../src/link/capability.ts";
import { FORMAT, RELAY } from "../../../../src/link/ringlet-capabilities.ts";
import { PEER_PORT } from "../../../../src/sim/places.ts";
import { SimulatedRing } from "../../ring/simulated-ring.ts";

const OLD_RELEASE = /runs Ringlet 0\.8\.0 or earlier, .*: upgrade it to 0\.9\.0 first/;

/** Makes every later handshake agree on `value`, as it does with an older peer. */
function agreeOn(capability: Capability<number>, value: number) {
  const merge = vi.spyOn(capability, "merge").mockReturnValue(value);
  onTestFinished(() => merge.mockRestore());
  return merge;
}

const refusalsIn = ({ cluster }: SimulatedRing) =>
  cluster.log.filter(({ message }) => OLD_RELEASE.test(message));

it.each([
  ["cannot relay messages", RELAY, 0],
  ["does not support ring format 8", FORMAT, 7],
])("a member that %s is refused until it is upgraded", async (_, capability, value) => {
  const ring = await SimulatedRing.start();
  const old = ring.nodes[2]!;
  old.crash("process");
  const merge = agreeOn(capability, value);
  old.start();
  await ring.settle(2000);
  expect(old.served!.node.ring!.peers.filter(({ session }) => session)).toEqual([]);
  expect(new Set(refusalsIn(ring).map(({ node }) => node)).size).toBe(3);
  merge.mockRestore();
  await ring.whole();
});

it("a new node refuses to join through an older member", async () => {
  const ring = await SimulatedRing.start();
  const { codec, crypto } = ring.cluster.platform;
  const address = { host: "10.1.0.1", port: PEER_PORT };
  const runtime = ring.world.process("joiner");
  agreeOn(RELAY, 0);
  let failure: unknown;
  joinCluster({
    runtime,
    transport: ring.network.transport(runtime, address.host),
    codec,
    crypto,
    log: SILENT,
    cluster: undefined,
    members: [{ host: ring.nodes[0]!.host, port: PEER_PORT }],
    joining: { address },
  }).catch((error) => (failure = error));
  await ring.until(() => failure !== undefined);
  expect(failure).toMatchObject({
    code: "CANNOT_JOIN",
    message: expect.stringMatching(OLD_RELEASE),
  });
  // An older member would accept the node, so the refusal must be that of the new node.
  expect(refusalsIn(ring).map(({ message }) => message)).toEqual([
    expect.stringContaining("refused this node"),
  ]);
});
