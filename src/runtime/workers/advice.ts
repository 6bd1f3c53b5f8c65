/** Replaces advice about flags in error messages, because a Durable Object has none. */
import { hasCode, RingletError } from "../../base/errors.ts";

/** Implements NodeFacts.advise(). */
export const adviseInObject = (text: string): string =>
  text
    .replace(/^(DENIED this node has no password).*/, "$1. Set the option password or ticketKeys.")
    .replace(/ - persistence is configured at .*/, " - a Durable Object always stores its data")
    .replace(/ Start it with --aclfile.*/, " Use ACL SETUSER, whose changes the object stores.")
    .replace(/^(ERR this node has no entropy channel).*/, "$1: export to an .rdb file instead")
    .replace(/^(ERR there are no strict shards.*?\.).*/, "$1 Use shardedClient() instead")
    .replace(/, strict databases \(--strict\),/, "")
    .replace("a strict database (--strict) or a standalone node", "nodeObject()")
    .replace(
      /: run `ringlet make-strict 1`.*? to that database/,
      ". In a Worker, use nodeObject()",
    );

/** Rethrows an error from loading the storage, without its advice about directories. */
export function rethrowForStorage(error: unknown): never {
  if (!hasCode(error, "DATA_FOREIGN")) throw error;
  // The platform logs the stack, which would still have the old message.
  throw new RingletError(
    error.code,
    error.message
      .replace(/\/\S+ belongs to/, " belongs to")
      .replace(
        /: give the node its own directory.*/,
        ". To reach this data, define the class as before: with the same function (nodeObject, memberObject or regionalObject) and cluster options. To change those, import a snapshot into a new class",
      ),
  );
}
