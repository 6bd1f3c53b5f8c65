// INFO keyspace: key counts for each non-empty database.

import type { Line, Section } from "./section.ts";

export const keyspace: Section = {
  title: "Keyspace",
  byDefault: true,
  lines: ({ store, keyspaces, clustering }, session) =>
    store.databases.flatMap((own): Line[] => {
      const { index } = own;
      const database = keyspaces.storeOf(index).databases[index]!;
      if (database.size === 0) return [];
      const stored = [database.size, database.volatileSize, database.withFieldsSize];
      const [keys, expires, withFields] =
        database === own ? clustering.shares.ofStored(session, stored) : stored;
      if (keys === 0) return [];
      const counts = `keys=${keys},expires=${expires},avg_ttl=${database.meanTimeToLive}`;
      return [[`db${index}`, `${counts},keys_with_volatile_items=${withFields}`]];
    }),
};
