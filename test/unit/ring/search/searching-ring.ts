// A simulated ring whose members have the search engine.
import type { SettingValues } from "../../../../src/base/settings/setting-table.ts";
import { nodeCommands } from "../../../../src/runtime/node/all-commands.ts";
import { isError } from "../../../../src/sim/client/replies.ts";
import type { ClusterFacts, NodePlace, SimNode } from "../../../../src/sim/cluster.ts";
import { SimulatedRing } from "../simulated-ring.ts";
import type { Send } from "./workload.ts";

export function startSearchRing(
  shape: readonly NodePlace[],
  settings: Partial<SettingValues> = {},
  facts: Partial<ClusterFacts> = {},
): Promise<SimulatedRing> {
  const services = () => ({ commands: nodeCommands });
  return SimulatedRing.start(shape, settings, { services, ...facts });
}

/** Opens a connection to a member. After an error, the client pauses as a real one would. */
export async function senderTo(ring: SimulatedRing, node: SimNode): Promise<Send> {
  const connection = await ring.connect(node);
  return async (command) => {
    connection.sendWords(command);
    const reply = await connection.read();
    if (isError(reply)) await ring.settle();
    return reply;
  };
}
