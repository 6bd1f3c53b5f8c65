/**
 * Versions of the rules by which the entries of a strict database's log are applied. All members
 * must apply an entry by the same rules, so every change to what a command stores, or to what a
 * script can observe, belongs to a version. Standalone nodes and rings always use the latest.
 */
export const LOG_VERSION = {
  /** The rules of a log that has no version entry. */
  initial: 1,
  /**
   * Scripts are deterministic and their work is bounded, small integer sets are sorted, and
   * cursors fit into Lua's numbers. Reads and the sizes of replies do not affect what pops do.
   * STORE commands always stage their result. Range bounds and geo options are checked strictly.
   */
  deterministicScripts: 2,
  /**
   * The state includes the devices of offline pages, and transactions can carry their writes. BITOP
   * has the operations DIFF, DIFF1, ANDOR and ONE.
   */
  offlineDevices: 3,
  /**
   * Keys can hold JSON documents, and the state includes the definitions of search indexes. Adds
   * DELEX, DELIFEQ, MSETEX, XACKDEL, XDELEX, IFEQ and IFNE in SET, and BYPOLYGON in GEOSEARCH.
   * With an LFU policy, OBJECT FREQ works and OBJECT IDLETIME fails.
   */
  jsonAndSearch: 4,
  /** Adds MDUMP, KEEPREF, DELREF and ACKED in XADD and XTRIM, and AGGREGATE COUNT for sorted sets. */
  trimPolicies: 5,
  /**
   * Scripts can call WAIT and WAITAOF. No error that a script receives says that nothing was run or
   * changed. A range by rank ignores the offset of LIMIT. An empty stream has no lag. A string
   * that grows gets one stamp, whether or not its record moves.
   */
  waitInScripts: 6,
  /** An entry can set the time back, and the state includes the sum of these steps. */
  rewinds: 7,
  /** Changes of consumer groups do not abort a transaction that watches their stream. */
  watchIgnoresGroups: 7,
  /** Adds Bloom filters, DIGEST, INCREX, XNACK, CLAIM in XREADGROUP, and IFDEQ and IFDNE. */
  bloomFilters: 8,
  /** Adds the digests of keys, and the reading of large values in parts. */
  keyDigests: 9,
  /** The ACL rules of scripts give the BF.* commands the categories of Redis. */
  bloomCategories: 9,
  /** EVAL does not displace scripts from SCRIPT LOAD, and each use of a script refreshes it. */
  loadedScripts: 9,
  /** Members report the keys that their clients read to each other. */
  sharedAccesses: 9,
  /** The header of a state is sent to another member in pieces. */
  headerInPieces: 9,
  /** The flush of an imported snapshot does not hide the records of later entries. */
  forgetsFloors: 9,
  /** The log on disk can be as large as the data. Earlier releases read all of it into memory. */
  longLogs: 9,
  /** The state includes the number of databases, which an entry can raise above 16. */
  moreDatabases: 10,
  /** Search accepts options of Valkey, such as ALLSHARDS, and NOSTOPWORDS in FT.CREATE. */
  valkeySearchOptions: 10,
} as const;

/** The newest log version that this release can apply. */
export const LATEST_LOG_VERSION: number = LOG_VERSION.moreDatabases;

/** The log version that every member supports, because releases before 0.9.0 are refused. */
export const BASELINE_LOG_VERSION: number = LOG_VERSION.moreDatabases;

/** The log version that the first entry of a shard sets. */
export const SHARD_LOG_VERSION: number = LOG_VERSION.trimPolicies;
