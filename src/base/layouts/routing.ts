// The routing tables of a ring: a header, the intervals in ascending order, and the replica sets.
// src/cluster/placement/tables.ts writes them, and assembly/kernel/ring/coordinate/route.ts reads them.

/** The lengths of the parts. */
export const ROUTING_BYTES = { header: 32, interval: 24, set: 64 } as const;

/** The byte offsets in the header. Every field is a u32. */
export const ROUTING_AT = {
  hashKind: 0,
  /** The bytes that open and close a hash tag. The latter is 0 if there are no tags. */
  tagOpen: 4,
  tagClose: 8,
  intervalCount: 12,
  setCount: 16,
  /** The offsets of the first interval and the first set from the start of the tables. */
  intervalsOffset: 20,
  setsOffset: 24,
  groupCount: 28,
} as const;

/** The byte offsets in an interval. It starts with the high half of its last position as a u64. */
export const INTERVAL_AT = {
  /** u64: the low half of the last position. */
  endLow: 8,
  /** u32: the number of the replica set. */
  set: 16,
  /** u32: the group << ROUTING_SHIFT.group | the index of the group's first executor. */
  execution: 20,
} as const;

/** The byte offsets in a replica set. */
export const REPLICA_SET_AT = {
  /** u8: the number of links to additional owners << ROUTING_SHIFT.beside | the SELF_ROLE flags. */
  flags: 0,
  /** u8: the number of replicas in this datacenter. */
  replicas: 1,
  /** u8: the number of links to the other local replicas. */
  localLinks: 2,
  /** u8: the number of links to other datacenters. */
  remoteLinks: 3,
  /** u8: the position of this node in the fixed order, or 255 if it is not a replica. */
  position: 4,
  /** u8: the local link to read from first. */
  nearest: 5,
  /** u16: the range, or RANGE.none. */
  range: 6,
  /**
   * 28 × u16: the links to the other local replicas in the fixed order, to the additional owners,
   * and to each other datacenter (0xffff if it has no member for the set).
   */
  links: 8,
} as const;

/** The role of this node in a replica set. */
export const SELF_ROLE = {
  replica: 1,
  /** This node is an additional owner while the range moves. */
  beside: 2,
  /** This node is not a replica, but has all the data and answers reads. */
  answers: 4,
} as const;

/** The lowest bits of the fields that share a number with another field. */
export const ROUTING_SHIFT = { group: 10, beside: 4 } as const;

export const RANGE = {
  /** The range number of the keys that this node does not hold. */
  none: 0xffff,
  /** The bits of a key's hash that select a leaf of its range. */
  leafBits: 14,
} as const;
