/**
 * Versions of the format in which ring members replicate and store their data. A change that a member
 * of the previous release would reject or misread belongs to a new format.
 *
 * A ring runs either in the initial format, which Dynomite nodes and backends need, or in the latest
 * one. The formats between them only name features. A member that finds one of them in its data
 * directory, or at a peer, switches to the latest format at once.
 */
export const RING_FORMAT = {
  /** Strings, and hashes without field expiry. */
  initial: 1,
  /** Lists, sets, sorted sets, streams, field expiry, counters that merge, and executor claims. */
  allTypes: 2,
  /**
   * JSON, suggestion dictionaries, search indexes, and stamps in the responses of executors. Adds
   * DELEX, DELIFEQ, MSETEX, XACKDEL, XDELEX, IFEQ and IFNE in SET, and BYPOLYGON in GEOSEARCH.
   */
  jsonAndSearch: 3,
  /**
   * Writes at a quorum take effect in one order, which the executor of their keys decides. Adds
   * MDUMP, KEEPREF, DELREF and ACKED in XADD and XTRIM, and AGGREGATE COUNT for sorted sets.
   */
  orderedWrites: 4,
  /**
   * A change of expiry merges separately from the value, so it never undoes a deletion or a newer
   * write. Members of a datacenter take turns to fetch missed writes from other datacenters. Runs may
   * contain transactions and commands of the host.
   */
  datacenters: 5,
  /**
   * A change of expiry is sent to other datacenters without the value. Runs may contain scripts, and
   * transactions with watched keys.
   */
  smallMessages: 6,
  /** Adds Bloom filters, DIGEST, INCREX, XNACK, CLAIM in XREADGROUP, and IFDEQ and IFDNE. */
  bloomFilters: 7,
  /** Adds the digests of keys, and the reading of large values in parts. */
  keyDigests: 8,
} as const;

export type RingFormatName = keyof typeof RING_FORMAT;

/** The newest ring format that this release supports. */
export const LATEST_RING_FORMAT: number = RING_FORMAT.keyDigests;

/** Describes what a ring offers in a format, for operators. */
export function featuresOf(format: number): string {
  return format === RING_FORMAT.initial ? "strings and hashes only" : "all data types and search";
}
