// INFO keyspace: key counts for each non-empty database.

import type { Database } from "../../../store/database.ts";
import type { ClusterCounts, KeyCounts } from "../../shards/shard-forwarding.ts";
import type { Line, Section } from "./section.ts";

export const countsOf = (database: Database): KeyCounts => ({
  keys: database.size,
  expires: database.volatileSize,
  withFields: database.withFieldsSize,
  meanTtl: database.meanTimeToLive,
});

/** Returns the section. With `ofShards`, it shows those counts for the strict databases. */
export const keyspaceWith = (ofShards?: ClusterCounts): Section => ({
  title: "Keyspace",
  byDefault: true,
  lines: ({ store, keyspaces, clustering }, session) => [
    ...Array.from({ length: ofShards ? keyspaces.count : keyspaces.used.length }).flatMap(
      (_, index): Line[] => {
        const own = store.databases[index];
        const database = keyspaces.storeOf(index).databases[index];
        const summed = keyspaces.of(index).group && ofShards?.databases[index];
        if (summed === undefined && !database?.size) return [];
        const all = summed ?? countsOf(database!);
        const stored = [all.keys, all.expires, all.withFields];
        const [keys, expires, withFields] =
          database === own && summed === undefined
            ? clustering.shares.ofStored(session, stored)
            : stored;
        if (keys === 0) return [];
        const counts = `keys=${keys},expires=${expires},avg_ttl=${all.meanTtl}`;
        return [[`db${index}`, `${counts},keys_with_volatile_items=${withFields}`]];
      },
    ),
    ...(ofShards?.missingShards.length
      ? [["shards_not_counted", ofShards.missingShards.join(",")] as Line]
      : []),
  ],
});

export const keyspace = keyspaceWith();
