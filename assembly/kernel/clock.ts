// Time and stamps. The host supplies the time once per chunk of input. A stamp is a hybrid logical
// clock timestamp: 48 bits of milliseconds and a 16-bit counter. The counter overflows into the
// milliseconds if more than 65,535 writes happen in one millisecond.

import { RING } from "./features";

/** The time that the host last supplied, in milliseconds since the Unix epoch. */
export let now: u64 = 0;
/** Keys and fields with an expiry up to this time have expired: `now`, or 0 while expiry is off. */
export let expiredUpTo: u64 = 0;
/** Expired records with a stamp below this one are hidden, but not removed. */
export let retainedBelow: u64 = 0;
let isLoading: bool = false;
/** The newest stamp issued or seen. */
export let lastStamp: u64 = 0;
/** `now` as a stamp, or the limit that limitStamps() has set if that is lower. */
let wallStamp: u64 = 0;
let stampLimit: u64 = 0;
/** Number of changes to entries: issued stamps, plus removals that need no stamp. */
export let changes: u64 = 0;
/** Index of this node in stamps. */
export let nodeIndex: u32 = 0;
/**
 * The 24 access bits of a new entry: the seconds since the epoch or, with an LFU policy, the minutes
 * and INITIAL_FREQUENCY (records/frequency.ts). In that case, FREQUENCY_MARK is set as well.
 */
export let accessClock: u32 = 0;
/** This bit is not stored, so no record equals the clock, and every access takes the slow path. */
const FREQUENCY_MARK: u32 = 1 << 24;
/** A new entry starts above 0, so that it is not evicted before it can be used. */
export const INITIAL_FREQUENCY: u32 = 5;

/** Returns true if entries record how often they are accessed, instead of when. */
// @ts-ignore: decorator
@inline
export function countsFrequency(): bool {
  return accessClock >= FREQUENCY_MARK;
}

/** Starts (1) or stops (0) counting accesses. Existing entries adjust when they are next used. */
export function setCountsFrequency(counts: u32): void {
  setAccessClock(counts != 0, now);
}

/** Sets the time of accesses until the next setNow(), in milliseconds since the Unix epoch. */
export function setAccessTime(milliseconds: f64): void {
  setAccessClock(countsFrequency(), <u64>milliseconds);
}

function setAccessClock(counts: bool, time: u64): void {
  accessClock = counts
    ? FREQUENCY_MARK | (<u32>((time / 60_000) & 0xffff) << 8) | INITIAL_FREQUENCY
    : <u32>((time / 1000) & 0xffffff);
}

/** Sets the time, in milliseconds since the Unix epoch. */
export function setNow(milliseconds: f64): void {
  now = <u64>milliseconds;
  expiredUpTo = isLoading ? 0 : now;
  setCountsFrequency(accessClock & FREQUENCY_MARK);
  if (RING) limitStamps(stampLimit);
}

/** Keeps the clock from advancing new stamps beyond `limit`. 0 removes the limit. */
export function limitStamps(limit: u64): void {
  stampLimit = limit;
  wallStamp = limit == 0 ? now << 16 : min(now << 16, limit);
}

/** Turns expiry off or on in a ring member. See EmbeddedStore.suspendExpiry(). */
export function suspendExpiry(isSuspended: bool): void {
  setLoading(<u32>isSuspended);
}

export function retainExpired(stamp: u64): void {
  retainedBelow = stamp;
}

/** The default limit for the difference between the clocks of two members, in ms. */
const MAX_SKEW_MS: u64 = 10_000;

/** Returns true if no member with a right clock can have reached a time, in ms since the epoch. */
export function isFarAhead(time: u64): bool {
  return time > now + MAX_SKEW_MS;
}

/** Turns expiry off (1) or on again (0). See EmbeddedStore.setLoading(). */
export function setLoading(loading: u32): void {
  isLoading = loading != 0;
  expiredUpTo = isLoading ? 0 : now;
}

/** Sets the node index (0–65,535) that this node's stamps carry. A standalone node has none. */
export function setNodeIndex(index: u32): void {
  if (RING) nodeIndex = index & 0xffff;
}

/** Advances the clock past a stamp from elsewhere, so that later stamps are larger. */
export function observeStamp(stamp: u64): void {
  if (stamp > lastStamp) lastStamp = stamp;
}

/**
 * Adopts another node's last stamp after its table has been loaded. This can move the clock back,
 * because loading may have issued stamps.
 */
export function followStamp(stamp: u64): void {
  lastStamp = stamp;
}

/** True if all writes currently share one stamp. The shared stamp is 0 until it has been issued. */
export let isHeld: bool = false;
let heldStamp: u64 = 0;

/**
 * Starts (`held` 1) or ends (0) a group of writes that share one stamp: the first stamp issued in
 * the group. Returns the stamp that was held until now, or 0.
 */
export function holdStamp(held: u32): u64 {
  const stamp = heldStamp;
  isHeld = held != 0;
  heldStamp = 0;
  return stamp;
}

/** Returns a stamp larger than any issued or seen before, or the held stamp. */
// @ts-ignore: decorator
@inline
export function mintStamp(): u64 {
  return isHeld ? mintHeldStamp() : mintNewStamp();
}

function mintHeldStamp(): u64 {
  if (heldStamp == 0) heldStamp = mintNewStamp();
  else changes++;
  return heldStamp;
}

// @ts-ignore: decorator
@inline
function mintNewStamp(): u64 {
  changes++;
  const wall = RING ? wallStamp : now << 16;
  lastStamp = wall > lastStamp ? wall : lastStamp + 1;
  return lastStamp;
}

/** Counts a change that issues no stamp. */
export function noteChange(): void {
  changes++;
}

export function resetClock(): void {
  if (RING) {
    suspendExpiry(false);
    retainExpired(0);
  }
  changes = 0;
  lastStamp = 0;
  isHeld = false;
  heldStamp = 0;
}
