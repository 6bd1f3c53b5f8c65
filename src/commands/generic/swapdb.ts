// SWAPDB index1 index2

import {
  type Call,
  type Command,
  CommandError,
  NO_KEYS,
  RingRefusal,
} from "../../store/command.ts";
import type { Database } from "../../store/database.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { ONE_DATABASE } from "../../store/other-engines.ts";
import { readInteger } from "../parse.ts";

export const swapdb: Command = {
  name: "swapdb",
  arity: 3,
  syntax: "index1:integer index2:integer",
  flags: ["write", "fast"],
  keys: NO_KEYS,
  redisServer: { notInRing: ONE_DATABASE },
  group: "server",
  since: "4.0.0",
  complexity: "O(N), N being the number of keys in both databases",
  summary: "Swaps the keys of two databases.",
  dangerous: true,
  run(call) {
    const { reply, store } = call;
    if (store.hasRingKernel) {
      const { advice } = store;
      const other = advice?.insteadOfStrict
        ? `or ${advice.insteadOfStrict}`
        : "strict databases (--strict), or a node without a cluster";
      throw new RingRefusal(
        `ERR a ring cannot swap databases, since its members would do it at different times; nothing was changed. Use other keys, ${other}`,
      );
    }
    // Parse both indexes before checking their range, as Redis does: "44 a" fails as an invalid
    // number, not as out of range.
    const [first, second] = [indexAt(call, 1, "first"), indexAt(call, 2, "second")];
    const [one, other] = [databaseAt(store, first), databaseAt(store, second)];
    if (one !== other) {
      if (store.types.hostExchange(one.index, other.index) === 0) throw store.outOfMemory();
      store.indexCatalog?.swap(one.index, other.index);
    }
    reply.ok();
  },
};

function indexAt({ args }: Call, argument: number, name: string): number {
  return Number(
    readInteger(args, argument, () => new CommandError(`ERR invalid ${name} DB index`)),
  );
}

function databaseAt(store: EmbeddedStore, index: number): Database {
  const database = store.databases[index];
  if (database === undefined) throw new CommandError("ERR DB index is out of range");
  return database;
}
