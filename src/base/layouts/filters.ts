// The elements of a Bloom filter. src/commands/bloom/README.md explains how they are used and merged.

export const FILTER = {
  /** The kind of the module type with the number 2. */
  kind: 0x27,
  /** The bits of all layers are concatenated, and divided into blocks of this size. */
  blockBytes: 1024,
  /** The limit for the bits of all layers together. */
  maxTotalBytes: 0x7fff_0000,
  /** The smallest error rate needs 1,075 hashes, and each layer halves the error rate. */
  maxHashes: 1100,
  maxLayers: 1100,
  /** The node in the shares of items that were added before the filter was imported. */
  importedNode: 0xffff,
} as const;

/** The parameters of a filter that BF.ADD creates. The error rate is 1 in `itemsPerError`. */
export const FILTER_DEFAULT = { itemsPerError: 100, capacity: 100, expansion: 2 } as const;

/** The flags in a header. They have the same values in Redis's dumps. */
export const FILTER_FLAG = {
  /** New layers are not rounded up to a power of two. */
  exactSize: 1,
  /** Capacities are exponents. No command of Redis creates such a filter. */
  exponents: 2,
  /** Items are hashed to 64 bits instead of 32. */
  wideHash: 4,
  nonScaling: 8,
  all: 15,
} as const;

/**
 * The length of an element's name determines its role. The name of a patch is the u32 ID of the
 * filter, and that of a block is the ID and the u32 number of the block.
 */
export const FILTER_NAME_BYTES = { header: 0, patch: 4, block: 8 } as const;

/** The value of the header. The shares follow the layers. */
export const FILTER_HEADER_AT = {
  /** u32: FNV-1a over the u32 words of the flags, the expansion and the first layer's geometry. */
  id: 0,
  /** u32 */
  layerCount: 4,
  /** u32 */
  flags: 8,
  /** u32 */
  expansion: 12,
  layers: 16,
} as const;

/** The constants of FNV-1a. */
export const FILTER_ID_HASH = { basis: 0x811c_9dc5, prime: 0x0100_0193 } as const;

export const FILTER_LAYER_AT = {
  /** u64 */
  capacity: 0,
  /** f64 */
  errorRate: 8,
  /** u32: the size of the layer's bits. */
  bytes: 16,
  /** u16 */
  hashes: 20,
  /** u16: unless it is 0, only the first 2^n bits are used. */
  exponent: 22,
  /** The fields up to here decide whether two layers can merge. */
  geometryEnd: 24,
  /** f64. It is stored only for exports, and its last digit can depend on the platform. */
  bitsPerItem: 24,
  end: 32,
} as const;

/** The number of items that one node has added to one layer. Shares ascend by their first 8 bytes. */
export const FILTER_SHARE_AT = {
  /** u32 */
  node: 0,
  /** u32 */
  layer: 4,
  /** u64 */
  items: 8,
  end: 16,
} as const;
