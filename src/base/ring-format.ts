/**
 * Versions of the format in which ring members replicate and store their data. A cluster uses one
 * format, and switches to a newer one when every member supports it. A change that a member of the
 * previous release would reject or misread belongs to a new format.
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
  if (format === RING_FORMAT.initial) return "strings and hashes only";
  if (format === RING_FORMAT.allTypes) return "the core data types, without JSON and search";
  if (format === RING_FORMAT.jsonAndSearch)
    return "the core data types, JSON and search, without ordered quorum writes";
  if (format < RING_FORMAT.bloomFilters)
    return "the core data types, JSON and search, without Bloom filters";
  return format < RING_FORMAT.keyDigests
    ? "all data types and search, without verified backups"
    : "all data types and search";
}
