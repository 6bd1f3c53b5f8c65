// Tracks a lower bound of the expiry times of all keys outside a ring. Unlike the result of a sweep,
// the bound stays valid while the table changes.

/** No key expires before this time, in ms since the epoch. */
export let expiryBound: f64 = 0;

/** Must be called whenever a record gets an expiry, in ms since the epoch, or 0 for none. */
export function noteExpiry(expiry: u64): void {
  if (expiry != 0) expiryBound = min(expiryBound, <f64>expiry);
}

/** Replaces the bound with the earliest expiry of the whole table. */
export function setExpiryBound(earliest: f64): void {
  expiryBound = earliest;
}
