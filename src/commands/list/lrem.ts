// LREM key count element

import { type Command, ONE_KEY } from "../../store/command.ts";
import type { Computation } from "../../store/slices/computation.ts";
import { runInKernel } from "../kernel-command.ts";
import type { CommandKeys } from "../long-look.ts";
import type { Made } from "../store-result.ts";
import { list, ranksOf, type Search, searching, without } from "./long-search.ts";

export const lrem: Command<"integer"> = {
  name: "lrem",
  arity: 4,
  syntax: "key count element",
  flags: ["write"],
  keys: ONE_KEY,
  keyFlags: [["RW", "delete"]],
  dynomite: { takes: true },
  group: "list",
  since: "1.0.0",
  complexity: "O(N), N being the length of the list",
  summary: "Removes occurrences of an element from a list and returns the number removed.",
  kernel: { file: "list-search", atExecutor: true },
  ring: { format: "allTypes" },
  // In a ring, a rebuilt list would have to be sent to the replicas as a whole.
  run: (call) => (call.store.hasRingKernel ? runInKernel(call) : searchAndRemove(call)),
};

const searchAndRemove = searching(({ args }) => {
  const count = Number(args.text(2));
  const search = {
    element: args.bytes(3),
    isBackwards: count < 0,
    passed: 0,
    wanted: Math.abs(count) || Number.POSITIVE_INFINITY,
    most: Number.POSITIVE_INFINITY,
  };
  return {
    compute: (keys) => find(keys, search),
    tell(removal, reply, keys) {
      try {
        remove(keys, removal);
      } finally {
        removal.rest?.release();
      }
      reply.integer(removal.ranks.length);
    },
    release: ({ rest }) => rest?.release(),
  };
});

/** Up to this many elements are removed one by one. For more, the list is rebuilt without them. */
const FEW_REMOVED = 1000;

/**
 * The ranks of the elements to remove, in ascending order, and the rebuilt list if there is one.
 */
interface Removal {
  readonly ranks: readonly number[];
  readonly rest: Made | undefined;
}

function* find(keys: CommandKeys, search: Search): Computation<Removal> {
  const ranks = yield* ranksOf(keys, search);
  if (search.isBackwards) ranks.reverse();
  const isMany = ranks.length > FEW_REMOVED && ranks.length < list(keys).size;
  return { ranks, rest: isMany ? yield* without(keys, ranks) : undefined };
}

function remove(keys: CommandKeys, { ranks, rest }: Removal): void {
  const { database, store } = keys;
  if (ranks.length === 0) return;
  if (rest !== undefined) {
    const { pointer, length } = keys.key(1);
    const name = store.memory.bytes.slice(pointer, pointer + length);
    const expiry = database.expiry(database.peek(keys.key(1)));
    rest.putAt(database, name);
    if (expiry !== 0) database.setExpiry(keys.key(1), expiry);
  } else if (ranks.length === list(keys).size) {
    database.remove(keys.key(1));
  } else {
    for (let i = ranks.length - 1; i >= 0; i--) store.types.listRemove(ranks[i]!);
    store.types.collectionSettle();
  }
}
