// A record is an entry of the kernel's table, and is aligned to 8 bytes. The kernel of a ring
// (assembly/kernel/records/record.ts) and the standalone kernel (lone-record.ts) use different
// layouts.

/** The byte offsets in a record of a ring's kernel. */
export const RECORD_AT = {
  /** u32: the size in bytes. Its lowest three bits are the RECORD_STATE flags. */
  size: 4,
  /** u64: the stamp of the write that produced the value. */
  stamp: 8,
  /** u64: the expiry in ms since the epoch (0 for none) << 16 | the node of the stamp. */
  expiry: 16,
  /** u32 */
  keyLength: 24,
  /** u32 */
  valueLength: 28,
  /** u32: the time of the last access in seconds << 8 | the RECORD flags. */
  access: 32,
  /** The key. The value follows, and then the tag or the merge state. */
  key: 36,
} as const;

/** The flags of a record, in both kernels. */
export const RECORD = {
  /** The value is a collection. */
  object: 0x10,
  /** The key is deleted, and the record has the stamp of the deletion. */
  tombstone: 0x20,
  /** The value has been changed in place. */
  raw: 0x40,
  /** The value is a string that is followed by a tag. */
  tagged: 0x80,
  /** The lower four bits of the database number. See LONE_NODE for the others. */
  database: 0x0f,
} as const;

/** The flags in the size of a ring's record. */
export const RECORD_STATE = {
  dead: 1,
  /** The record is a collection with a merge state, or a counter string. */
  merged: 2,
  /** The record is in the journal, and its frame has not been encoded yet. */
  journaled: 4,
} as const;

/** The tag after a string, which holds the client's flags of the memcached protocol. */
export const TAG = { bytes: 4 } as const;

/** The byte offsets in a record of the standalone kernel. Its form decides which fields exist. */
export const LONE_RECORD_AT = {
  /** u32: as in a ring. */
  access: 0,
  /** u32: the form and the lengths. See LONE_SHIFT. */
  lengths: 4,
  /** u64. A tiny record has only 56 bits: the lowest 16 in `lengths`, and the next 40 here. */
  stamp: 8,
  /** u64: as in a ring. Only in the forms `expires` and `long`. */
  expiry: 16,
  /** u32. Only in the form `long`. */
  keyLength: 24,
  /** u32. Only in the form `long`. */
  valueLength: 28,
} as const;

/**
 * The masks of the 16 node bits of a standalone record. A ring has at most 1,023 members, which leaves
 * space for the upper four bits of the database. Records from database 16 on always have this field.
 */
export const LONE_NODE = { node: 0x0fff, database: 0xf000 } as const;

/** The forms of a standalone record, as they appear in the upper two bits of `lengths`. */
export const LONE_FORM = {
  tiny: 0,
  plain: 0x4000_0000,
  expires: 0x8000_0000,
  long: 0xc000_0000,
} as const;

/** The number of bytes before the key, in each form. */
export const LONE_HEADER_BYTES = { tiny: 13, plain: 16, expires: 24, long: 32 } as const;

/**
 * The lowest bit of each field of `lengths`. The value length starts at bit 0, except in a tiny
 * record. Unused bytes are counted in units of 8. A long record has only the form and its size / 8.
 */
export const LONE_SHIFT = { key: 16, tinyValue: 22, unused: 25, tinyUnused: 28, form: 30 } as const;

/** The masks of the key length, and of either length in a tiny record, after shifting. */
export const LONE_MASK = { key: 0x1ff, tiny: 63 } as const;
