// RESTORE of a module type, or of a collection in a ring. The value is built in the staging index
// and then renamed to its key, which gives every element the stamp of the command. If memory runs
// out before that, the key keeps its old value.

import { fromLatin1 } from "../base/latin1.ts";
import { runWords, withWords } from "../commands/kernel-words.ts";
import { MAX_EXPIRY_MS } from "../commands/parse.ts";
import type { Call } from "../store/command.ts";
import { StagingKey } from "../store/slices/staging-key.ts";
import { typeNamed } from "../store/types/registry.ts";
import type { SomeElements } from "./read-value.ts";

/** The key that a value is written to, as argument 1. */
export type Target = Pick<Call, "store" | "database" | "key">;

/**
 * Calls `build` with an empty staging key, and then replaces the key of the command with the result.
 * `expiry` is in ms since the epoch, or 0. Throws OutOfMemory or CommandError, with nothing changed.
 */
export function restoreStaged(
  call: Target,
  expiry: number,
  build: (staged: Target, name: Uint8Array) => void,
): void {
  const { database, store } = call;
  const staged = new StagingKey(store);
  try {
    withWords(store, [staged.name], (args) => {
      const key = { pointer: args.pointer(0), length: args.size(0) };
      build({ store, database: store.staging, key: () => key }, staged.name);
      // The key is missing if all fields of a hash have expired.
      if (!store.staging.rename(key, call.key(1), database)) database.remove(call.key(1));
      else if (expiry !== 0) database.setExpiry(call.key(1), expiry);
    });
  } finally {
    staged.release();
  }
}

/** Adds a batch of elements to a staging key. Hash fields that have expired are left out. */
export function addElements(
  staged: Target,
  name: Uint8Array,
  kind: string,
  { items, scores, expiries }: SomeElements,
): void {
  const { store, database } = staged;
  const isLive = (at: number) => !expiries?.[at >> 1] || expiries[at >> 1]! > store.expiredUpTo;
  const words =
    scores === undefined
      ? items.filter((_, at) => isLive(at))
      : items.flatMap((member, at) => [scores[at]!, member]);
  if (words.length === 0) return;
  runWords(staged, [fromLatin1(typeNamed(kind)!.items!.add), name, ...words]);
  if (expiries === undefined) return;
  const key = staged.key(1);
  store.types.collectionOpen(database.index, key.pointer, key.length);
  for (const [field, expiry] of expiries.entries()) {
    if (expiry <= store.expiredUpTo) continue;
    const { pointer, length } = store.place(items[field * 2]!);
    const time = Math.min(expiry, MAX_EXPIRY_MS);
    if (store.types.fieldExpire(pointer, length, time) === 0) throw store.outOfMemory();
  }
  store.types.collectionSettle();
}
