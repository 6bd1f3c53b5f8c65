// Chooses the source of the snapshots that a node sends.

import { ServerCommands } from "../snapshot/commands/server-commands.ts";
import { TableCommands } from "../snapshot/commands/table-commands.ts";
import { joinedSources } from "../snapshot/joined-snapshots.ts";
import type { StreamSource } from "../snapshot/snapshot.ts";
import type { Staging } from "../snapshot/staged-bytes.ts";
import { TableSource, type TableSourceParts } from "../snapshot/table-source.ts";
import type { RingletNode } from "./node.ts";
import { ALL_DATABASES, type EntropyParts, inMemcached } from "./snapshot-parts.ts";

export function sourceOf(
  node: RingletNode,
  staging: Staging,
  { strict, loadRingKernel }: Pick<EntropyParts, "strict" | "loadRingKernel">,
): StreamSource {
  const { runtime, settings, store, backend } = node;
  if (backend?.options.kind === "memcached") {
    if (settings.get("entropyPeers") !== "") throw inMemcached("snapshotSource");
    return {
      streams() {
        throw inMemcached("snapshotSource");
      },
    };
  }
  if (backend !== undefined) {
    return new ServerCommands({
      backend,
      runtime,
      staging,
      isInRing: node.proxy!.redis !== undefined,
    });
  }
  const sourceFor = (table: TableSourceParts): StreamSource =>
    settings.get("entropyFormat") === "records"
      ? new TableSource(table)
      : new TableCommands({ ...table, loadRingKernel });
  return joinedSources(async () => {
    const others = strict?.();
    await others?.catchUp();
    const own = ALL_DATABASES.every((database) => others?.covers(database)) ? [] : [store];
    return [...own, others?.store].flatMap((each) => {
      const isShard = each !== store && others?.shards !== undefined;
      return each === undefined ? [] : [sourceFor({ store: each, runtime, staging, isShard })];
    });
  });
}
