// The usual size of a strict member's Raft log in memory.

const MIB = 1024 * 1024;
/** The range of the log in memory while no member lags. Within it, the log is half of the data. */
const MIN_RETAINED_BYTES = 16 * MIB;
const MAX_RETAINED_BYTES = 128 * MIB;

/** Returns the limit of the log in memory while no member needs older entries. */
export const retainedBytesFor = (dataBytes: number): number =>
  Math.max(MIN_RETAINED_BYTES, Math.min(dataBytes / 2, MAX_RETAINED_BYTES));
