/**
 * Versions of the format in which ring members replicate and store their data. A cluster uses one
 * format, and switches to a newer one when every member supports it. A change that a member of the
 * previous release would reject or misread belongs to a new format.
 */
export const RING_FORMAT = {
  /** Strings, and hashes without field expiry. */
  initial: 1,
  /** All data types, counters that merge, and executor claims. */
  allTypes: 2,
  /** JSON documents, suggestion dictionaries and search indexes. */
  jsonAndSearch: 3,
} as const;

/** The newest ring format that this release supports. */
export const LATEST_RING_FORMAT: number = RING_FORMAT.allTypes;
