// The logical digest of a key, which src/digest/README.md defines. Digests are stored in
// backups, so none of these numbers may change.

/** The kinds of the elements whose hashes add up to a digest. */
export const DIGEST_TAG = {
  /** The first four equal the KIND of their collection. */
  field: 1,
  setMember: 2,
  scoredMember: 3,
  listElement: 4,
  streamEntry: 5,
  streamLastId: 6,
  group: 7,
  consumer: 8,
  pending: 9,
  stringBlock: 10,
  registers: 11,
  document: 12,
  suggestion: 13,
  filterLayer: 14,
  filterBlock: 15,
  /** Not an element: binds a digest to the name, database and expiry of a key in a file. */
  seal: 16,
} as const;

/** The odd multipliers of the hash function. */
export const DIGEST_FACTOR = {
  first: 0x9e37_79b1,
  second: 0x85eb_ca77,
  third: 0xc2b2_ae3d,
  fourth: 0x27d4_eb2f,
  fifth: 0x1656_67b1,
} as const;

export const DIGEST_STRING = {
  /** A string is hashed in blocks of this size. */
  blockBytes: 65536,
  /** "HYLL" as a little-endian u32. Only the host digests a string that starts with it. */
  sketchMagic: 0x4c4c_5948,
} as const;

/** The byte offsets in an item of MDIGEST. The numbers are little-endian u64, except for `node`. */
export const DIGEST_AT = {
  digest: 0,
  /** In ms since the epoch, or 0 for no expiry. */
  expiry: 8,
  stamp: 16,
  /** u16: the index of the ring member that has issued the stamp. */
  node: 24,
  /** The earliest expiry of a hash field. The item ends here if no field expires. */
  fieldExpiry: 26,
  end: 34,
} as const;

/** The cost of digesting is counted in bytes. A key or an element counts as this many more. */
export const DIGEST_WORK = { element: 48 } as const;
