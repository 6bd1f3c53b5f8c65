// Chooses the source of the snapshots that a node sends, and makes sure that a member has all
// acknowledged writes first.

import { parseLevel } from "../cluster/quorum/levels.ts";
import { ServerCommands } from "../native-snapshot/commands/server-commands.ts";
import { TableCommands } from "../native-snapshot/commands/table-commands.ts";
import { EntropyError } from "../native-snapshot/entropy-error.ts";
import type { StreamSource } from "../native-snapshot/snapshot.ts";
import type { Staging } from "../native-snapshot/staged-bytes.ts";
import type { TableGroupsParts } from "../native-snapshot/table-groups.ts";
import { TableSource } from "../native-snapshot/table-source.ts";
import { fetchAcknowledgedWrites } from "../ring/anti-entropy/acknowledged-writes.ts";
import { keyListOf } from "../ring/commands/claims/key-lists.ts";
import type { RingletNode } from "./node.ts";
import { ALL_DATABASES, type EntropyParts, inMemcached } from "./snapshot-parts.ts";

type SourceParts = Pick<EntropyParts, "strict" | "isFenced">;

export function sourceOf(node: RingletNode, staging: Staging, parts: SourceParts): StreamSource {
  if (node.backend?.options.kind === "memcached") {
    if (node.settings.get("entropyPeers") !== "") throw inMemcached("snapshotSource");
    return {
      streams() {
        throw inMemcached("snapshotSource");
      },
    };
  }
  return {
    async *streams(maxBytes, request) {
      const requireIntact = request?.isSalvage ? undefined : await catchUp(node, parts);
      for (const source of sourcesOf(node, staging, parts)) {
        for await (const stream of source.streams(maxBytes, request)) {
          requireIntact?.();
          yield stream;
        }
      }
    },
  };
}

function sourcesOf(node: RingletNode, staging: Staging, parts: SourceParts): StreamSource[] {
  const { runtime, settings, store, ring, backend } = node;
  if (backend !== undefined) {
    const isInRing = node.proxy!.redis !== undefined;
    return [new ServerCommands({ backend, runtime, staging, isInRing })];
  }
  const strict = parts.strict?.();
  const tables: Omit<TableGroupsParts, "runtime" | "staging">[] = [];
  // A member without any strict state still sends one stream.
  if (hasOwnDatabases(parts) || strict?.store === undefined) {
    const locks = ring?.claims?.locks;
    const merging = (database: number, key: Uint8Array) =>
      locks?.isEmpty === false ? locks.merging(keyListOf([{ database, key }])) : undefined;
    tables.push({ store, merging });
  }
  if (strict?.store !== undefined)
    tables.push({ store: strict.store, isShard: strict.shards !== undefined });
  const Source = settings.get("entropyFormat") === "records" ? TableSource : TableCommands;
  return tables.map((table) => new Source({ ...table, runtime, staging }));
}

const hasOwnDatabases = ({ strict }: SourceParts): boolean =>
  !ALL_DATABASES.every((database) => strict?.()?.covers(database));

/**
 * Resolves when the node has every write that a read would see. The resulting function throws if
 * the node has since lost or replaced its data. Both use EntropyError ENTROPY_INCOMPLETE.
 */
async function catchUp(node: RingletNode, parts: SourceParts): Promise<() => void> {
  const { ring, settings, runtime } = node;
  const strict = parts.strict?.();
  const isReplacing = () => ALL_DATABASES.some((database) => parts.isFenced?.(database));
  const isInRing = ring !== undefined && hasOwnDatabases(parts);
  if (strict !== undefined && !((await strict.isCaughtUp()) && strict.store !== undefined))
    throw cannotCatchUp("it cannot reach the leader of its strict databases, or is far behind");
  if (isInRing) {
    const level = parseLevel(settings.get("readConsistency")) ?? "DC_ONE";
    const reason = await fetchAcknowledgedWrites(
      ring,
      level,
      runtime,
      settings.get("requestTimeoutMs"),
    );
    if (reason !== undefined) throw cannotCatchUp(reason);
  }
  const [epoch, strictStore] = [ring?.epoch, strict?.store];
  const requireIntact = () => {
    const isSameRing = !isInRing || (ring.epoch === epoch && !ring.isFenced);
    if (isSameRing && parts.strict?.()?.store === strictStore && !isReplacing()) return;
    throw new EntropyError(
      "ENTROPY_INCOMPLETE",
      "the node is loading or replacing its data, so a snapshot would be incomplete. Try again when it has finished",
    );
  };
  requireIntact();
  return requireIntact;
}

const cannotCatchUp = (reason: string): EntropyError =>
  new EntropyError(
    "ENTROPY_INCOMPLETE",
    `the member may lack acknowledged writes, and cannot catch up: ${reason}. No snapshot was sent. Start the members that are down, or export from another member. To save the incomplete data of this member, run ringlet snapshot export --salvage`,
  );
