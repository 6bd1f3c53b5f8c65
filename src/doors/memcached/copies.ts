// Copies requests and outcomes that must outlive the buffers that they point into.

import type { MemcachedInvalid, MemcachedRequest } from "../../codec/memcached-message.ts";
import type { ItemOutcome } from "../../store/items.ts";

/** Returns a copy of an outcome that stays valid after the next operation. */
export function copyOfOutcome(outcome: ItemOutcome): ItemOutcome {
  const { item } = outcome;
  return item === undefined
    ? outcome
    : { ...outcome, item: { ...item, value: item.value.slice() } };
}

/** Returns a copy of a request that owns its bytes. */
export function copyOfRequest<T extends MemcachedRequest | MemcachedInvalid>(request: T): T {
  const copy: Record<string, unknown> = { ...request };
  for (const [name, field] of Object.entries(copy)) {
    if (field instanceof Uint8Array) copy[name] = field.slice();
  }
  if ("keys" in request) copy.keys = request.keys.map((key) => key.slice());
  return copy as T;
}
