/**
 * Where records have their fields, as assembly/kernel/records/ draws them: those of the kernel of
 * rings, and those of a node that is alone. `words`: linear memory; `entry`: the address of a
 * record.
 */
export interface RecordLayout {
  /** The flags, the first byte of a word whose others are the clock of the last access. */
  readonly access: number;
  /** Bytes that the record takes. */
  size(words: Uint32Array, entry: number): number;
  keyLength(words: Uint32Array, entry: number): number;
  valueLength(words: Uint32Array, entry: number): number;
  /** The address of the key, behind which the value lies. */
  key(words: Uint32Array, entry: number): number;
  /** The address of 8 bytes with expiry and node; 0: both are 0. */
  expiry(words: Uint32Array, entry: number): number;
  /** The stamp. `newest`: the newest of the table. */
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

/** Forms of a record, in the upper bits of its second word; below all of them, it is a tiny one. */
const PLAIN = 0x40000000;
const EXPIRES = 0x80000000;
const LONG = 0xc0000000;
/** Bytes in front of the key, by form. */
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
    // It has 56 bits; the newest one tells the others.
    const last = newest();
    return (
      last - BigInt.asUintN(56, last - ((high << 16n) | BigInt(data.getUint16(entry + 4, true))))
    );
  },
};
