// The results of merging a frame into the table (merge/merge.ts).

export const MERGE_CHANGED: i32 = 0;
export const MERGE_EQUAL: i32 = 1;
/** The newest write in the frame has lost against a newer one. The rest has been merged. */
export const MERGE_STALE: i32 = 2;
export const MERGE_NO_MEMORY: i32 = 3;
