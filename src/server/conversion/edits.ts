/** Builds the topology documents that end a conversion. */
import type { TopologyDocument } from "../../cluster/membership/document.ts";
import { strictDatabasesIn, strictNameOf } from "../../store/strict-setting.ts";

/** Returns the document that ends the conversion without changing the strict databases. */
export function cancelled({ conversion: _, ...rest }: TopologyDocument): TopologyDocument {
  return { ...rest, version: rest.version + 1 };
}

/** Returns the document that makes the database strict. `flag` is the members' --strict. */
export function completed(document: TopologyDocument, flag: string): TopologyDocument {
  const { databases, initial } = document.strict ?? { databases: flag, initial: flag };
  const all = [...strictDatabasesIn(databases), document.conversion!.database];
  return { ...cancelled(document), strict: { databases: strictNameOf(all.join()), initial } };
}
