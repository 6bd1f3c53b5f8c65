/** Starts in-process members of a Raft group that communicate over TCP. */
import { createNode, type Node } from "../../../src/runtime/node/create-node.ts";
import { ELECTION } from "../helpers/cluster-harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";

export const GROUP_HOST = "127.0.0.1";

/** Starts the member of one of three racks. `dataFolder` is its data directory. */
export function startMember(ports: readonly number[], i: number, dataFolder = ""): Promise<Node> {
  return createNode(
    orInMemory({
      ...ELECTION,
      listen: { host: GROUP_HOST, port: 0 },
      data: dataFolder,
      groupSnapshotEntries: 100,
      cluster: {
        name: "group",
        datacenter: "dc",
        rack: `rack${i}`,
        tokens: "0",
        seeds: ports.map((port, rack) => `${GROUP_HOST}:${port}:rack${rack}:dc:0`),
        listen: { host: GROUP_HOST, port: ports[i]! },
      },
    }),
  );
}
