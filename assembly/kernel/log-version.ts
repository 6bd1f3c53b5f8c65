// The log version of strict databases (src/base/log-version.ts), for the rules that depend on it.

/** The entries of this version must retain the effect that they had when they were written. */
export const INITIAL_LOG: u32 = 1;
/** The first version in which SET has the options IFEQ and IFNE. */
export const COMPARING_LOG: u32 = 4;
/** The last version in which `LIMIT offset -1` skips members of a range by rank. */
export const RANK_OFFSET_LOG: u32 = 5;
/** The first version that has Bloom filters, and IFDEQ and IFDNE in SET. */
export const FILTERS_LOG: u32 = 8;
/** The table is not part of a strict database. It follows the latest rules. */
export const NO_LOG: u32 = 0;

export let logVersion: u32 = NO_LOG;

export function setLogVersion(version: u32): void {
  logVersion = version;
}
