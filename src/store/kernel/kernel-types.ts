/**
 * What `types.wasm` exports, the kernel of a node that is alone, beside what both kernels do
 * (assembly/kernel/collections/).
 */
export interface TypesKernelExports {
  /** 1: nothing expires until it is called with 0. */
  setLoading(loading: number): void;
  /** Selects the rules that commands follow, one of LOG_VERSION. */
  setLogVersion(version: number): void;
  /** Seeds the replicated generator, on which writes depend (assembly/kernel/random.ts). */
  randomSeed(seed: bigint): void;
  /** Returns the seed with which the replicated generator continues from its current state. */
  randomState(): bigint;
  /** Returns a number from 0 to `bound` - 1 from the replicated generator. */
  replicatedRandomBelow(bound: number): number;
  /** Until it is called with 0, keys that are removed are counted and told as evicted. */
  setEvicting(evicting: number): void;
  /** The entry that a policy (POLICIES) would evict next, by samples; 0: it may evict none. */
  leastLikedRecord(policy: number): number;
  /** Has the next stamp follow this one, as on the node that the table comes from. */
  followStamp(stamp: bigint): void;
  /**
   * Has the part of a database's index that a hash belongs to split in two, though it is not full;
   * 0 at the ceiling.
   */
  tableDeepen(database: number, hash: number): number;
  /** Runs a command for the host, and writes its reply to `out`: one of RAN. */
  runFor(
    database: number,
    flags: number,
    argv: number,
    argc: number,
    out: number,
    room: number,
  ): number;
  /** Bytes of its reply, and where the value is that it replies instead. */
  ranLength(): number;
  ranLarge(): number;
  ranLargeLength(): number;

  /**
   * After RAN.host: the address of a number that the host must read, 0 for none, and what it is:
   * one of UNREAD.
   */
  unreadNumber(): number;
  unreadKind(): number;

  /** Has two databases change places with all that is in them. */
  hostExchange(one: number, other: number): void;

  /**
   * Opens what is at a key: one of KIND, 0 for nothing. It stays open until the next command or
   * write.
   */
  collectionOpen(database: number, key: number, length: number): number;
  collectionSize(): number;
  /**
   * Writes up to `count` elements from a rank on, and returns how many. With `inOrder` 1, an intset
   * is read in ascending order.
   */
  collectionRead(rank: number, count: number, to: number, room: number, inOrder: number): number;
  /** Members of the open sorted set with lower scores. */
  collectionBelow(score: number): number;
  /**
   * Moves elements of the open collection, a large one that has more, to a key aside; of a set,
   * random ones. 0: there is no memory.
   */
  collectionTakeOut(rank: number, count: number, key: number, length: number): number;
  /**
   * Forgets some scores of members that are gone from the open sorted set; 0: there are no more.
   */
  collectionForget(): number;
  /** Writes the element with a name; 0: there is none, or no room. */
  collectionFind(name: number, length: number, to: number, room: number): number;
  /** Has arguments of any length be read, whatever setLimits() has said of values. */
  readAnyLength(): void;
  /** Bytes that the next element needs; 0: there was room for all. */
  collectionNeeds(): number;
  /** Writes the next few elements of a walk; the cursor to go on from, 0 at the end. */
  collectionStep(cursor: number, to: number, room: number): number;
  /** How many. */
  collectionStepped(): number;
  /**
   * Has the collection that is open stay as it is for a reader in steps: the address of its root, 0
   * where that cannot be.
   */
  collectionHold(): number;
  collectionRootBytes(): number;
  /** How often such readers have lost what they read. */
  collectionLosses(): number;
  /** Opens a copy of that root to read it; 0: it is lost. `after`: the losses when it was held. */
  collectionReopen(root: number, bytes: number, after: number): number;
  collectionRelease(after: number): void;
  /** Ends a change of the collection that is open. */
  collectionSettle(): void;
  /**
   * When a field of the open hash goes by itself, in ms since the epoch; 0: never, -1: there is no
   * such field.
   */
  fieldExpiry(name: number, length: number): number;
  /** Has a field, which is there, go at such a time, or never, 0; 0: there is no memory. */
  fieldExpire(name: number, length: number, expiry: number): number;
  /** The queue of hashes whose fields have expired: see field-events.ts. */
  fieldEventsEnable(enabled: number): void;
  fieldEventsLength(): number;
  fieldEventsTake(): number;
  /** Hashes of a database with fields that expire. */
  withFieldsCount(database: number): number;
  /**
   * The rank of the next element of the open list that is equal to a value, among `most` from a
   * rank on, or backwards; -1: there is none.
   */
  listSearch(rank: number, isBackwards: number, most: number, at: number, length: number): number;
  /** Puts an element in front of the one with a rank, or behind all; 0: there is no memory. */
  listInsert(rank: number, at: number, length: number): number;
  listRemove(rank: number): void;
  /** Makes an empty stream at the key that is open, which has nothing; 0: there is no memory. */
  streamMake(bytes: number): number;
  /**
   * Gives an element of the open stream its value, whatever it had; 0: there is no memory. Names
   * have at least 16 bytes.
   */
  streamPut(name: number, length: number, value: number, bytes: number): number;
  /** Elements in front of a name. */
  streamRank(name: number, length: number): number;
  /** Removes `count` elements from a name on, which are there. */
  streamRemove(name: number, length: number, count: number): void;
  /**
   * Writes RESP of elements of the open collection, as far as there is room, up to toldEnd(); how
   * many.
   */
  collectionTell(rank: number, count: number, what: number, to: number, room: number): number;
  toldEnd(): number;
  /**
   * After a reply that was too long: 0 the rank of its first element, 1 how many they are, 2 what
   * is told of each.
   */
  tellingOf(index: number): number;
  /** Bytes that the collection of a record takes beside the record. */
  collectionBytes(record: number): number;
  /** Copies a collection with its expiry: 1, 0 where there is none, -1 without memory. */
  collectionCopy(
    database: number,
    key: number,
    length: number,
    toDatabase: number,
    toKey: number,
    toLength: number,
  ): number;
  /**
   * The same in steps, of a long collection that is held and open. Copies the nodes of its tree, 0,
   * or of that of its scores, 1: the top, 0 without memory.
   */
  copyNodes(tree: number): number;
  /** Adds copies of some leaves, from a rank on; the next rank, 0 without memory. */
  copyLeaves(tree: number, top: number, rank: number, most: number): number;
  /** Gives the copies to a key, with all else that the first one has: as collectionCopy(). */
  copyEnd(
    database: number,
    key: number,
    length: number,
    toDatabase: number,
    toKey: number,
    toLength: number,
    elements: number,
    scores: number,
  ): number;
  /** Frees a copy that is not needed. */
  copyDrop(top: number): void;
  /** Takes in a WRITE frame with elements: one of TAKEN. */
  collectionTake(frame: number): number;
  /** Has copyWalk() write collections whole, for a disk of this release; else the host does. */
  copyCollections(whole: number): void;
  /** Bytes of the frame that tells the whole collection of a record, and writing it. */
  collectionFrameBytes(record: number): number;
  collectionFrame(to: number, bytes: number, record: number): void;
  /**
   * Returns the last position of a slice that takes about `work`: see
   * assembly/kernel/types/content-digest.ts.
   */
  contentPlan(database: number, first: bigint, since: bigint, work: number, area: number): bigint;
  /** Returns the work that contentPlan() has not used. */
  contentWorkLeft(): number;
  /** Returns the digest of the keys and values in a slice. */
  contentDigest(database: number, first: bigint, last: bigint, since: bigint, area: number): bigint;
  /** What awaitHash() takes of a key. */
  hashOfKey(key: number, length: number): number;
  /**
   * Somebody waits at one more key of this hash (`by` 1), or at one less (-1): these are noted when
   * they are written (assembly/kernel/table/awaited.ts).
   */
  awaitHash(hash: number, by: number): void;
  /**
   * How many have been noted since this was asked last, more than READY.room: any may have been
   * written.
   */
  takeReady(): number;
  /** Where they are: database and hash, u32 each. */
  readyKeys(): number;
  /** Up to which size a kind calls itself "listpack"; kind 0: how many elements an "intset" has. */
  setPacked(kind: number, elements: number, bytes: number): void;
}

/**
 * What runFor() answers: done, for the host, and with a value for a reply; unknown: the kernel does
 * not have the command.
 */
export const RAN = { done: 0, host: 1, large: 3, unknown: -1 } as const;

/** Of runFor(): numbers may stand as a 0 and their 8 bytes. */
export const GIVEN_NUMBERS = 0x100;

/**
 * Of runFor(): SADD, ZADD or RPUSH makes the collection anew, and what was at the key goes with the
 * same change.
 */
export const ANEW = 0x200;

/**
 * What a number is that the kernel has left to the host: a value, or a bound of a range, of which
 * more is allowed.
 */
export const UNREAD = { value: 1, bound: 2 } as const;

/** Keys that takeReady() tells one by one. */
export const READY = { room: 1024 } as const;

/** What collectionTake() answers. */
export const TAKEN = { done: 0, stale: 1, noMemory: 2, broken: 3, equal: 4 } as const;

/** Kinds of what is at a key (assembly/kernel/collections/kinds.ts). */
export const KIND = { hash: 1, set: 2, zset: 3, list: 4, stream: 5, string: 15 } as const;

/** Redis's names of the types, by kind; none is 0. */
export const TYPE_NAMES = ["string", "hash", "set", "zset", "list", "stream"] as const;

/**
 * The first byte of a collection's value: its kind, flags of its encoding, and whether it is a
 * large one.
 */
export const COLLECTION = {
  kindMask: 0x07,
  large: 0x80,
  flagsShift: 4,
  flagsMask: 0x03,
  spread: 1,
  numbers: 2,
  /**
   * Of a large one: where its number of elements is, and the tree of scores, or of the fields that
   * expire; 0: there is none.
   */
  size: 12,
  scores: 20,
} as const;

/** Redis's name of how the collection whose value begins at an address is represented. */
export function encodingOf(bytes: Uint8Array, value: number): string {
  const kind = bytes[value]! & COLLECTION.kindMask;
  const flags = (bytes[value]! >>> COLLECTION.flagsShift) & COLLECTION.flagsMask;
  if (kind === KIND.stream) return "stream";
  if (flags === COLLECTION.numbers) return "intset";
  return flags === COLLECTION.spread ? SPREAD_NAMES[kind]! : "listpack";
}

/** The bytes that list-max-listpack-size means by -1, -2 … */
const LIST_BYTES = [4096, 8192, 16384, 32768, 65536];

/** The same of a list with so many elements, which take so many bytes, about. */
export function listEncoding(elements: number, bytes: number, limit: number): string {
  const isCount = limit >= 0;
  const most = LIST_BYTES[isCount ? 1 : Math.min(-limit, LIST_BYTES.length) - 1]!;
  return bytes > most || (isCount && elements > Math.max(1, limit)) ? "quicklist" : "listpack";
}

const SPREAD_NAMES: Readonly<Record<number, string>> = {
  [KIND.hash]: "hashtable",
  [KIND.set]: "hashtable",
  [KIND.zset]: "skiplist",
  [KIND.list]: "quicklist",
};
