// Records the format that the ring has switched to (src/base/ring-format.ts).

/** Before format 2, some members may understand only strings, and hashes without field expiry. */
export let hasAllTypes: bool = false;
/** From format 4 on, every write at a quorum level and every safe read runs at the executor. */
export let ordersWrites: bool = false;
/** From format 5 on, a change of an expiry never counts as a write to the value. */
export let separatesExpiry: bool = false;
/** From format 7 on, keys can hold Bloom filters. */
export let hasFilters: bool = false;

export function setRingFormat(format: u32): void {
  hasAllTypes = format >= 2;
  ordersWrites = format >= 4;
  separatesExpiry = format >= 5;
  hasFilters = format >= 7;
}

/** Overrides `separatesExpiry`, and returns its previous value. */
export function overrideSeparatesExpiry(value: bool): bool {
  const before = separatesExpiry;
  separatesExpiry = value;
  return before;
}
