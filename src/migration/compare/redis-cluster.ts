// Finds the primaries of a Redis Cluster, so that a comparison covers all of its keys.

import { SourceError } from "../../backup/migration-errors.ts";
import type { HostPort } from "../../base/host-port.ts";
import { keySlot, SLOTS } from "../../base/key-slot.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { type Layout, readLayout } from "../replication/cluster/layout.ts";
import { CompareError, type Server } from "./server.ts";
import type { Division } from "./side.ts";

/**
 * Resolves to the primaries of the cluster that `seed` belongs to, or to `seed` itself if it serves
 * all keys. Rejects with CompareError, or with the error of `connect`.
 */
export async function openCluster(
  seed: Server,
  connect: (addresses: readonly HostPort[]) => Promise<Server>,
): Promise<Division> {
  if (seed.isRinglet || !(await isClusterNode(seed))) return { servers: [seed] };
  const layout = await layoutOf(seed);
  if (layout.unassignedSlots !== 0) {
    throw new CompareError(
      `it is a Redis Cluster in which not every slot has one primary. Check CLUSTER NODES at ${seed.at}`,
    );
  }
  const servers: Server[] = [];
  const owners = new Uint16Array(SLOTS);
  for (const { id, addresses, slots } of layout.primaries) {
    for (let slot = 0; slot < SLOTS; slot++) if (slots[slot]) owners[slot] = servers.length;
    servers.push(id === layout.self ? seed : await connect(addresses));
  }
  return {
    servers,
    ownersOf: async (keys) => keys.map((key) => owners[keySlot(key)]!),
    async requireUnmoved() {
      for (const [at, server] of servers.entries()) {
        const now = await layoutOf(server);
        const isExpected = now.self === layout.primaries[at]!.id && textOf(now) === textOf(layout);
        if (isExpected && now.openSlots.length === 0) continue;
        throw new CompareError(
          `slots are moving or have moved in the Redis Cluster of ${server.at}. Run the command again when the resharding or failover has finished`,
        );
      }
    },
  };
}

/** An ACL can forbid INFO and CLUSTER, but not HELLO. */
async function isClusterNode(server: Server): Promise<boolean> {
  const enabled = server.info.get("cluster_enabled");
  if (enabled !== undefined) return enabled === "1";
  const hello = itemsOf(await server.ask("HELLO", 2)).map(stringOf);
  if (hello.includes("mode")) return hello[hello.indexOf("mode") + 1] === "cluster";
  return (await server.ask("CLUSTER", "NODES")).type === "bulk";
}

async function layoutOf(server: Server): Promise<Layout> {
  try {
    return await readLayout({
      ask: async (...request) => stringOf(await server.require(...request)),
      unexpected: () =>
        new SourceError("MIGRATION_SOURCE_REFUSED", `${server.at} does not list itself`),
    });
  } catch (cause) {
    if (!(cause instanceof CompareError || cause instanceof SourceError)) throw cause;
    throw new CompareError(
      `the primaries of the Redis Cluster cannot be read with CLUSTER NODES: ${cause.message}`,
      { cause },
    );
  }
}

const textOf = ({ primaries }: Layout): string =>
  primaries.map(({ id, ranges }) => `${id} ${ranges}`).join();
