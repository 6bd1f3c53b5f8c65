// A simulated ring whose databases are all strict, with or without shards.
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { nodeCommands } from "../../../../src/runtime/node/all-commands.ts";
import { loadTypes } from "../../../../src/runtime/node/wasm/kernel.ts";
import { loadLua } from "../../../../src/runtime/node/wasm/lua.ts";
import { Forwarding } from "../../../../src/server/shards/forwarding.ts";
import type { ClusterFacts, NodePlace, SimNode } from "../../../../src/sim/cluster.ts";
import { openStrict } from "../../../../src/strict/open.ts";
import { Shards } from "../../../../src/strict/shards/shards.ts";
import { breadth } from "../../../breadth.ts";
import { SimulatedRing } from "../../ring/simulated-ring.ts";

/** Settings for tests that wait for long, in which heartbeats would be most of the events. */
export const SLOW_RAFT = breadth({ groupHeartbeatMs: 200, groupElectionMs: 600 }, {});

export const groupOf = (node: SimNode) => node.served!.dispatcher.strict!.group;

export const strictServices =
  (settings: Partial<SettingValues>): NonNullable<ClusterFacts["services"]> =>
  (node, disk) => {
    const shards = settings.strictShards ? new Shards(node) : undefined;
    const strict = openStrict({ node, disk, shards, makeKernel: loadTypes, lua: loadLua });
    return {
      strict,
      commands: nodeCommands,
      forwarding: (...parts: ConstructorParameters<typeof Forwarding>) => new Forwarding(...parts),
    };
  };

export async function strictRing(
  shape: readonly NodePlace[],
  settings: Partial<SettingValues>,
  facts: Partial<ClusterFacts> = {},
): Promise<SimulatedRing> {
  const services = strictServices(settings);
  const all = { strictDatabases: "all", ...settings };
  const ring = await SimulatedRing.start(shape, all, { services, disks: true, ...facts });
  await ring.until(() => ring.nodes.every((node) => groupOf(node).isReady));
  await ring.settle(2000);
  return ring;
}
