// The numbers, statistics and queues of the kernel's table (assembly/kernel/table/).

const DATABASES = 16;
const DETACHED = 64;

/** The databases of clients are followed by the kernel's hidden ones. See table.ts. */
export const DATABASE_NUMBER = {
  count: DATABASES,
  /** The standalone kernel has space for this many databases. */
  most: 256,
  /** The number of detached databases. A database of watched keys for each client database follows. */
  detached: DETACHED,
  /** The database of the staging keys in the kernel of a ring. */
  staging: DATABASES + DETACHED + DATABASES,
  /** The same in the standalone kernel. Its lowest byte gives the records the same flags. */
  loneStaging: 0x260,
} as const;

/** How the table allocates and counts memory. */
export const MEMORY = {
  /** The size of a segment of the arena, which holds the records. */
  segmentBytes: 1024 * 1024,
  /** The index overhead of a key in bytes, which is added to the size of its record. */
  slotBytes: 16,
  /** The memory that a write needs in addition to its arguments. */
  writeOverheadBytes: 64,
  /** A growing string reserves as many free bytes as it has, up to this limit. */
  maxSlackBytes: 1024 * 1024,
} as const;

/** The indexes of counter(). */
export const COUNTER = {
  usedBytes: 0,
  liveBytes: 1,
  segments: 2,
  tablePages: 3,
  expired: 4,
  evicted: 5,
  hits: 6,
  misses: 7,
  moved: 8,
  maxValueBytes: 9,
  plainErrors: 10,
  wrongTypeErrors: 11,
  outOfMemoryErrors: 12,
  changes: 13,
  /** The bytes that entries take in the index, as counted in usedBytes. */
  indexBytes: 14,
  /** The number of hash fields that have expired. */
  expiredFields: 15,
  /** The number of element tombstones. Only the kernel of a ring has it. */
  removedElements: 16,
} as const;

/** The eviction policies. */
export const POLICY = {
  refuse: 0,
  allLru: 1,
  volatileLru: 2,
  allRandom: 3,
  volatileRandom: 4,
  volatileTtl: 5,
} as const;

/** The access bits of entries. See accesses.ts. */
export const ACCESSES = {
  /** The size of the list of recent accesses, which holds 65,536 keys. */
  listPages: 8,
  /** An access up to this far in the future counts as recent, because another clock has dated it. */
  aheadSeconds: 3600,
} as const;

/** The results of listingNext(). See listing.ts. */
export const LISTING = { more: 0, full: 1, end: 2, anew: 3 } as const;

/**
 * The output of listingNext(), as indexes of 32-bit words: the length of the bulk strings, the
 * number of keys, the record of the last key, and the start of the bulk strings.
 */
export const LISTED = { bytes: 0, keys: 1, last: 2, strings: 3 } as const;

/** The number of keys that takeReady() can report individually. */
export const READY = { room: 1024 } as const;

/** The byte offsets in an event about expired hash fields. It starts with the u32 key length. */
export const FIELD_EVENT_AT = {
  /** u8 */
  database: 4,
  /** u8: 1 if no field is left. */
  isDeleted: 5,
  key: 6,
} as const;

/**
 * The byte offsets in a changed key or a prefix of the search indexes. It starts with the u32 key
 * length.
 */
export const DIRTY_KEY_AT = {
  /** u8 */
  database: 4,
  key: 5,
} as const;

/** The flags that add stamps with their nodes, and the elements of collections, to a digest. */
export const DIGEST_FLAG = { stamps: 1, elements: 2 } as const;

/** An entry in a list of keys: two u32, and the key. */
export const LISTED_KEY_AT = { database: 0, keyLength: 4, key: 8 } as const;
