/**
 * Locates the fields of a record, following the layouts in assembly/kernel/records/. The ring
 * kernel and the standalone kernel have different layouts. `words` is linear memory, and `entry` is
 * the address of a record.
 */
export interface RecordLayout {
  /**
   * The offset of a word that holds the flags in its first byte and the last access time in the
   * rest.
   */
  readonly access: number;
  /** Returns the size of the record in bytes. */
  size(words: Uint32Array, entry: number): number;
  keyLength(words: Uint32Array, entry: number): number;
  valueLength(words: Uint32Array, entry: number): number;
  /** Returns the address of the key. The value follows the key. */
  key(words: Uint32Array, entry: number): number;
  /** Returns the address of the 8 bytes that hold the expiry and the node, or 0 if both are 0. */
  expiry(words: Uint32Array, entry: number): number;
  /** Returns the stamp. `newest` returns the newest stamp in the table. */
  stamp(data: DataView, entry: number, newest: () => bigint): bigint;
}

export const RING_RECORDS: RecordLayout = {
  access: 32,
  size: (words, entry) => words[(entry + 4) >>> 2]! & ~7,
  keyLength: (words, entry) => words[(entry + 24) >>> 2]!,
  valueLength: (words, entry) => words[(entry + 28) >>> 2]!,
  key: (_, entry) => entry + 36,
  expiry: (_, entry) => entry + 16,
  stamp: (data, entry) => data.getBigUint64(entry + 8, true),
};

/**
 * The record forms, in the upper bits of the second word. A word below PLAIN marks a tiny record.
 */
const PLAIN = 0x40000000;
const EXPIRES = 0x80000000;
const LONG = 0xc0000000;
/** The number of bytes before the key, by form. */
const HEADERS = [13, 16, 24, 32];

const keyIn = (word: number) => (word >>> 16) & (word < PLAIN ? 63 : 0x1ff);
const valueIn = (word: number) => (word < PLAIN ? (word >>> 22) & 63 : word & 0xffff);

export const LONE_RECORDS: RecordLayout = {
  access: 0,
  size(words, entry) {
    const word = words[(entry + 4) >>> 2]!;
    if (word >= LONG) return (word & 0x1fffffff) * 8;
    const used = HEADERS[word >>> 30]! + keyIn(word) + valueIn(word);
    return ((used + 7) & ~7) + (word < PLAIN ? (word >>> 28) & 1 : (word >>> 25) & 15) * 8;
  },
  keyLength(words, entry) {
    const word = words[(entry + 4) >>> 2]!;
    return word >= LONG ? words[(entry + 24) >>> 2]! : keyIn(word);
  },
  valueLength(words, entry) {
    const word = words[(entry + 4) >>> 2]!;
    return word >= LONG ? words[(entry + 28) >>> 2]! : valueIn(word);
  },
  key: (words, entry) => entry + HEADERS[words[(entry + 4) >>> 2]! >>> 30]!,
  expiry: (words, entry) => (words[(entry + 4) >>> 2]! >= EXPIRES ? entry + 16 : 0),
  stamp(data, entry, newest) {
    const high = data.getBigUint64(entry + 8, true);
    if (data.getUint32(entry + 4, true) >= PLAIN) return high;
    // A tiny record stores 56 bits of the stamp. The remaining bits come from the newest stamp.
    const last = newest();
    return (
      last - BigInt.asUintN(56, last - ((high << 16n) | BigInt(data.getUint16(entry + 4, true))))
    );
  },
};
