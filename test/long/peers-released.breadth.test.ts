// A node with --peers joins a cluster of a release that does not report its settings.
import { expect, it, onTestFinished } from "vitest";
import { createNode } from "../../src/runtime/node/create-node.ts";
import { freePorts, places, startCluster } from "../system/helpers/cluster-harness.ts";
import { releasedMain } from "./package/released.ts";

it("a member defaults to quorums when a member of 1eb10f76 admits it", async (context) => {
  const released = { main: releasedMain(context, "1eb10f76") };
  const cluster = await startCluster({ places: places(1), runOf: () => released });
  await cluster.ready();
  const own = `127.0.0.1:${(await freePorts(1))[0]}`;
  const peers = [`127.0.0.1:${cluster.members[0]!.peerPort}`, own];
  const node = await createNode({ listen: false, dynListen: own, peers });
  onTestFinished(() => node.close());
  const { settings } = node.served.node;
  expect(settings.get("readConsistency")).toBe("dc_quorum");
  expect(settings.get("writeConsistency")).toBe("dc_quorum");
});
