// Counts accesses for the LFU eviction policies, as Redis does with its default settings. The 24
// access bits of a record then hold the minute of the last access (16 bits) and a logarithmic
// counter (8 bits), which decays by 1 for every minute without an access.

import { ACCESSES } from "../../generated/table";
import { accessClock, INITIAL_FREQUENCY } from "../clock";
import { random } from "../random";

/** With this factor, the counter reaches about 10 after 100 accesses, and 255 after 300,000. */
const LOG_FACTOR: u32 = 10;
export const MAX_FREQUENCY: u32 = 255;

/** Returns the minutes since the last access. */
export function idleMinutes(access: u32): u32 {
  const minutes = ((accessClock >> 8) - (access >> 8)) & 0xffff;
  return minutes > 0xffff - ACCESSES.aheadSeconds / 60 ? 0 : minutes;
}

/** Returns the counter after its decay. */
export function frequencyOf(access: u32): u32 {
  const counter = access & 0xff;
  return counter - min(counter, idleMinutes(access));
}

/** Returns the access bits after one more access. */
export function countAccess(access: u32): u32 {
  const counter = frequencyOf(access);
  const odds = (max(counter, INITIAL_FREQUENCY) - INITIAL_FREQUENCY) * LOG_FACTOR + 1;
  const grows = counter < MAX_FREQUENCY && <u32>random() % odds == 0;
  return (accessClock & 0xffff00) | (grows ? counter + 1 : counter);
}
