// Encodes expiries in the far future. An entry has 48 bits for its expiry. Up to the year 3084,
// they hold ms since the epoch. Later times are stored in increasingly coarse steps, up to the
// largest 64-bit time. The encoding preserves order, so code that only compares expiries can ignore
// it.
//
//   ms from    2^45   2^50   2^52   2^53 + 2^42
//   step, ms   16     32     128    262144
//
// Locks that should never expire often use the largest safe integer, 2^53 - 1, as their time to
// live. Until the year 2109, such an expiry falls before the last column.

const NEAR: u64 = 1 << 45;
const FAR: u64 = 1 << 50;
const FARTHER: u64 = 1 << 52;
const FARTHEST: u64 = (1 << 53) + (1 << 42);
/** The stored values of the times above. */
const FAR_FROM: u64 = NEAR + ((FAR - NEAR) >> 4);
const FARTHER_FROM: u64 = FAR_FROM + ((FARTHER - FAR) >> 5);
const FARTHEST_FROM: u64 = FARTHER_FROM + ((FARTHEST - FARTHER) >> 7);

/** Converts a time in ms since the epoch to the value that an entry stores. */
export function storedExpiry(ms: u64): u64 {
  if (ms < NEAR) return ms;
  if (ms < FAR) return NEAR + ((ms - NEAR) >> 4);
  if (ms < FARTHER) return FAR_FROM + ((ms - FAR) >> 5);
  if (ms < FARTHEST) return FARTHER_FROM + ((ms - FARTHER) >> 7);
  return FARTHEST_FROM + ((ms - FARTHEST + 131072) >> 18);
}

/** Converts a stored expiry to ms since the epoch. */
export function expiryTime(stored: u64): u64 {
  if (stored < NEAR) return stored;
  if (stored < FAR_FROM) return NEAR + ((stored - NEAR) << 4);
  if (stored < FARTHER_FROM) return FAR + ((stored - FAR_FROM) << 5);
  if (stored < FARTHEST_FROM) return FARTHER + ((stored - FARTHER_FROM) << 7);
  return min(FARTHEST + ((stored - FARTHEST_FROM) << 18), <u64>i64.MAX_VALUE);
}
