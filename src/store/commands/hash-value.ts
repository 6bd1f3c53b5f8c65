// Keys that must hold a hash, or nothing: how the hash family reads and writes.

import type { Database, Key } from "../database.ts";
import { Elements } from "../elements.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { KIND } from "../kernel/kernel-types.ts";
import type { Reply } from "../reply.ts";
import { type Call, wrongType } from "./command.ts";

/**
 * A field of the kernel's hash at the key that argument 1 is, named by argument 2; undefined for
 * none. Throws WRONGTYPE for any other type.
 */
export function findField(call: Call): Uint8Array | undefined {
  const { args, database, store } = call;
  const elements = openElements(store, database, call.key(1), KIND.hash);
  const name = { pointer: args.pointer(2), length: args.size(2) };
  return elements.size === 0 ? undefined : elements.find(name)?.value;
}

/**
 * The elements at a key that must have a kind of the kernel's, or nothing. Throws WRONGTYPE for any
 * other type.
 */
export function openElements(
  store: EmbeddedStore,
  database: Database,
  key: Key,
  kind: number,
): Elements {
  const elements = new Elements(store, database.index, key);
  if (elements.kind !== 0 && elements.kind !== kind) throw wrongType();
  return elements;
}

/** Replies with the value of a field, or with null if the field does not exist. */
export function replyValue(
  reply: Pick<Reply, "bulk" | "null">,
  value: Uint8Array | undefined,
): void {
  if (value === undefined) reply.null();
  else reply.bulk(value);
}
