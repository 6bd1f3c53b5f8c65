// Expiries far ahead. An entry has 48 bits for its expiry. Up to the year 3084 they are ms since
// the epoch; then they count larger and larger steps, and reach as far as 64 bits of ms do. They
// are in the order of the times: who only compares them need not know.
//
//   ms from    2^45   2^50   2^52   2^53 + 2^42
//   step, ms   16     32     128    262144
//
// Locks are often set for ever with the largest safe integer, 2^53 - 1, as their time to live.
// Until the year 2109, that ends before the last column.

const NEAR: u64 = 1 << 45;
const FAR: u64 = 1 << 50;
const FARTHER: u64 = 1 << 52;
const FARTHEST: u64 = (1 << 53) + (1 << 42);
/** What stands for these times. */
const FAR_FROM: u64 = NEAR + ((FAR - NEAR) >> 4);
const FARTHER_FROM: u64 = FAR_FROM + ((FARTHER - FAR) >> 5);
const FARTHEST_FROM: u64 = FARTHER_FROM + ((FARTHEST - FARTHER) >> 7);

/** What an entry holds for a time in ms since the epoch. */
export function storedExpiry(ms: u64): u64 {
  if (ms < NEAR) return ms;
  if (ms < FAR) return NEAR + ((ms - NEAR) >> 4);
  if (ms < FARTHER) return FAR_FROM + ((ms - FAR) >> 5);
  if (ms < FARTHEST) return FARTHER_FROM + ((ms - FARTHER) >> 7);
  return FARTHEST_FROM + ((ms - FARTHEST + 131072) >> 18);
}

/** The time that an entry holds, in ms since the epoch. */
export function expiryTime(stored: u64): u64 {
  if (stored < NEAR) return stored;
  if (stored < FAR_FROM) return NEAR + ((stored - NEAR) << 4);
  if (stored < FARTHER_FROM) return FAR + ((stored - FAR_FROM) << 5);
  if (stored < FARTHEST_FROM) return FARTHER + ((stored - FARTHER_FROM) << 7);
  return min(FARTHEST + ((stored - FARTHEST_FROM) << 18), <u64>i64.MAX_VALUE);
}
