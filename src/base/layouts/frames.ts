// The frames that members exchange, and in which disks, snapshots and change streams store writes.
// assembly/kernel/ring/links/frames.ts and src/link/frame.ts describe the meaning of each type.

/**
 * The frame types. 0x00–0x0f belong to the link layer (src/link/control-frame.ts), 0x10–0x2f to the
 * kernel, and 0x30 and above to the host.
 */
export const FRAME = {
  write: 0x10,
  read: 0x11,
  batch: 0x12,
  floor: 0x13,
  acks: 0x18,
  stale: 0x19,
  newer: 0x1a,
  older: 0x1b,
  fail: 0x1c,
  prior: 0x1d,
  request: 0x30,
  response: 0x31,
  status: 0x32,
  members: 0x33,
} as const;

/** The first frame type of the kernel's range and of the host's range. */
export const FRAME_FIRST_OF = { kernel: 0x10, host: 0x30 } as const;

/** The byte offsets in a frame. Every frame starts with its total length as a u32. */
export const FRAME_AT = {
  /** u8: a FRAME type. */
  type: 4,
  /** u8: the FRAME_FLAG bits and the lower four bits of the database. */
  flags: 5,
  /** u8: in a WRITE, an AUX value or 0. */
  aux: 6,
  /** u8: the upper four bits of the database. It is 0 in a ring. */
  highDatabase: 7,
  /** u64: in all frames of the kernel except ACKS and FAIL. */
  stamp: 8,
  /** u48: the upper bits of the stamp, which are its time in ms since the epoch. */
  stampTime: 10,
  /** u16: the node that issued the stamp. */
  node: 16,
  /** u48: in WRITE and NEWER, the expiry in ms since the epoch, or 0 for none. */
  expiry: 18,
  /** u64: both fields, as expiry << 16 | node. */
  expiryAndNode: 16,
  /** u32: in WRITE, READ, NEWER and OLDER. The key follows, and then the value. */
  keyLength: 24,
  /** u32: in BATCH, the number of WRITE frames that follow. */
  writeCount: 24,
  /** u32: in ACKS, the number of acknowledged requests. */
  ackCount: 8,
  /** u32: in FAIL, a FAIL code. */
  failCode: 8,
  /** u32: in PRIOR, 1 for a live record and 0 for a tombstone. */
  isLive: 24,
} as const;

/** The length of the common header, and of the fixed part of each frame type. */
export const FRAME_BYTES = {
  header: 8,
  /** The frames with a key: WRITE, READ, NEWER and OLDER. */
  key: 28,
  batch: 28,
  floor: 24,
  acks: 12,
  stale: 24,
  fail: 12,
  prior: 28,
  request: 20,
  response: 16,
  status: 8,
  members: 8,
} as const;

/** The flags of WRITE and NEWER frames. */
export const FRAME_FLAG = {
  /** The key is deleted. */
  tombstone: 0x10,
  /** The receiver must pass the frame on to the other racks of its datacenter. */
  spread: 0x20,
  /** The value is a merge state, or the elements of a collection. */
  object: 0x40,
  /** The value ends with its tag. */
  tagged: 0x80,
} as const;

/** The masks for the flags and the database number, which share one byte. */
export const FRAME_MASK = { flags: 0xf0, database: 0x0f } as const;

/** The `aux` values of a WRITE. */
export const AUX = {
  /** The frame has the key and the stamp, but not the value. */
  leftOut: 1,
  /** The record was removed without a tombstone. */
  gone: 2,
  /** The host has filled in the changes to a hash of a standalone node. */
  part: 3,
  /** The removed record was a tombstone. */
  forgotten: 4,
  /** The value has all elements of a collection. */
  whole: 5,
  /** The value has the changed elements of a collection. */
  changed: 6,
  /** The record was evicted because of the memory limit. */
  evicted: 7,
} as const;

/** The codes of a FAIL frame. */
export const FAIL = {
  /** Never sent. It reports a closed link within the kernel. */
  linkDown: 0,
  fenced: 1,
  noMemory: 2,
  tooFarAhead: 3,
  notAReplica: 4,
  /** An error that only a bug can explain. */
  internal: 5,
  /** So much is queued for the requester that the answer would arrive too late. */
  behind: 6,
  /** The ballot of an executor's BATCH is not promised. */
  notPromised: 7,
  noDisk: 8,
  /** A BATCH omits a value that this node does not hold. */
  noValue: 9,
} as const;

/** The largest node number, which wins among writes with the same stamp. */
export const NODE = { newest: 0xffff } as const;
