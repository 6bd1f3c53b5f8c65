// The numbers of the consistency levels, as in src/cluster/quorum/levels.ts. The kernel coordinates
// the first three levels.

export const LEVEL_ONE: u32 = 0;
export const LEVEL_QUORUM: u32 = 1;
export const LEVEL_SAFE: u32 = 2;
