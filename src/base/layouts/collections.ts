// Collections: their headers in the table, and their elements in frames and in results for the host.

/** The kinds of the types that the kernel implements. */
export const KIND = { hash: 1, set: 2, zset: 3, list: 4, stream: 5, string: 15 } as const;

/** All types that the host implements have this kind, and a number in place of the encoding flags. */
export const MODULE_TYPE = { kind: 0x07, numberMask: 0x30 } as const;

/** The first byte of a collection's value holds its kind, its encoding flags, and the flag `large`. */
export const COLLECTION = {
  kindMask: 0x07,
  large: 0x80,
  flagsShift: 4,
  flagsMask: 0x03,
  /** The encoding flags. */
  spread: 1,
  numbers: 2,
  /**
   * Byte offsets in a large collection: the number of elements, and the tree of scores or field
   * expiry times, which is 0 if there is none.
   */
  size: 12,
  scores: 20,
} as const;

/**
 * The byte offsets in the value of a frame with elements (assembly/kernel/disk/elements.ts). The
 * first byte is the kind.
 */
export const ELEMENTS_AT = {
  /** u8: the encoding flags, or ENCODING.unknown. */
  encoding: 1,
  /** u8: 1 for a large collection. The elements of a large list have numbers. */
  isLarge: 2,
  /** u8: 1 in a snapshot if another part of the collection follows. */
  hasMore: 3,
} as const;

/** Replaces the encoding flags when the kernel should determine the encoding itself. */
export const ENCODING = { unknown: 0x7f } as const;

/** The first byte of each operation in such a frame. */
export const ELEMENT = {
  /** Sets the named element. In a sorted set, the value is an f64 score. */
  set: 1,
  /** Removes the named element. */
  gone: 2,
  /** Replaces a range of list elements. */
  run: 3,
  /** Like `set`, followed by the expiry in ms since the epoch. */
  expiring: 4,
} as const;

/** The lengths of the frame value's header, of each operation's header, and of an expiry. */
export const ELEMENT_BYTES = { head: 4, set: 9, gone: 5, run: 21, expiry: 8 } as const;

/** The byte offsets in an operation on a named element. The name and the value follow. */
export const ELEMENT_AT = {
  /** u32 */
  nameLength: 1,
  /** u32. Not in `gone`. */
  valueLength: 5,
} as const;

/** The byte offsets in a `run`. Each of its elements follows as a u32 length and the bytes. */
export const LIST_RUN_AT = {
  /** u64: the number of the first element to replace. */
  from: 1,
  /** u64: the number after the last element to replace. */
  to: 9,
  /** u32: the number of elements that follow. */
  count: 17,
} as const;

/** The results of collectionTake(), which applies a frame with elements. */
export const TAKE_RESULT = { done: 0, stale: 1, noMemory: 2, broken: 3, equal: 4 } as const;

/**
 * The byte offsets in an element that the kernel has copied for the host
 * (assembly/kernel/types/host.ts). It starts with the length of its name as a u32.
 */
export const COPIED_AT = {
  /** u32 */
  valueLength: 4,
  /** The name. The value follows, padded to a multiple of 4 bytes. */
  name: 8,
} as const;

/** The flags that select what a reply contains for each element. */
export const TELL = {
  names: 1,
  values: 2,
  scores: 4,
  backwards: 8,
  nested: 16,
  resp3: 32,
  /** Whole stream entries. */
  entries: 64,
  /** Each member with its score as an array, in both protocols. */
  pairs: 128,
} as const;

/** How the kernel treats the removal of many elements (assembly/kernel/types/long-removal.ts). */
export const REMOVAL_MODE = { atOnce: 0, decline: 1, defer: 2 } as const;

/** The elements that a deferred removal has selected, as indexes of 32-bit words. */
export const SELECTION = { count: 0, first: 1, keyPosition: 2, what: 3 } as const;

/** The lengths of a stream entry's ID and origin, and of a stream's metadata. */
export const STREAM_BYTES = { id: 16, origin: 8, metadata: 48 } as const;

/** The byte offsets in a stream's metadata (assembly/kernel/types/stream-elements.ts). */
export const STREAM_METADATA_AT = {
  /** Two u64: the last ID, if it is above that of the last entry. */
  lastId: 0,
  /** Two u64: the highest deleted ID. */
  maxDeletedId: 16,
  /** i64: the number of entries that were added and then removed. */
  removed: 32,
  /** u32: the number of the next consumer group. */
  nextGroup: 40,
  /** u32: 0. */
  reserved: 44,
} as const;
