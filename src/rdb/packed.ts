// Reads the encodings in which Redis stores a collection as one string: listpacks and intsets, and
// the ziplists and zipmaps of older releases.
//
//   listpack   u32 total bytes, u16 count, elements, 0xff
//              element: encoding, data, length for reading backwards
//   ziplist    u32 total bytes, u32 offset of the last element, u16 count, elements, 0xff
//              element: length of the previous element, encoding, data
//   zipmap     u8 count, alternating fields and values, 0xff
//              length: u8, or 0xfe and a u32; a value's length is followed by u8 unused bytes
//   intset     u32 bytes per integer, u32 count, integers
//
// All integers are little-endian, except for the string lengths in a ziplist.

import { fromLatin1 } from "../base/latin1.ts";
import { broken } from "./rdb-error.ts";

/** An element as it is stored. A number represents its decimal text. */
export type PackedItem = Uint8Array | number | bigint;

export const bytesOf = (item: PackedItem): Uint8Array =>
  typeof item === "object" ? item : fromLatin1(String(item));

const END = 0xff;
const LISTPACK_HEAD = 6;
const ZIPLIST_HEAD = 10;
/**
 * The sizes of listpack elements whose backward length starts with a zero byte, as lengthBytes()
 * assumes. Newer servers, such as Redis 8.8 and Valkey 9.1, omit that byte.
 */
const AMBIGUOUS_SIZES = [16383, 2097151, 268435455];
/** The type and the length before a long string. */
const STRING_HEAD_BYTES = 5;
export const MIN_MISREAD_BYTES = AMBIGUOUS_SIZES[0]! - STRING_HEAD_BYTES;

/** Returns true if older and newer servers store a string of this length differently. */
export const isMisreadLength = (length: number): boolean =>
  AMBIGUOUS_SIZES.includes(length + STRING_HEAD_BYTES);

/** Reads a packed string sequentially. Throws RdbError RDB_BROKEN if it is truncated. */
class PackReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  get isAtEnd(): boolean {
    return this.at === this.#bytes.length;
  }

  u8(): number {
    return this.#view.getUint8(this.#pass(1));
  }

  u32(isBigEndian = false): number {
    return this.#view.getUint32(this.#pass(4), !isBigEndian);
  }

  /** Reads a little-endian signed integer of `bytes` bytes. */
  integer(bytes: number): number | bigint {
    const at = this.#pass(bytes);
    switch (bytes) {
      case 1:
        return this.#view.getInt8(at);
      case 2:
        return this.#view.getInt16(at, true);
      case 3:
        return this.#view.getUint16(at, true) | (this.#view.getInt8(at + 2) << 16);
      case 4:
        return this.#view.getInt32(at, true);
      default:
        return this.#view.getBigInt64(at, true);
    }
  }

  take(length: number): Uint8Array {
    const at = this.#pass(length);
    return this.#bytes.subarray(at, at + length);
  }

  #pass(length: number): number {
    const at = this.at;
    this.at += length;
    if (this.at > this.#bytes.length) throw notPacked();
    return at;
  }
}

/** Returns true if a listpack has a backward length that newer servers misread. */
export function hasPaddedLength(pack: Uint8Array): boolean {
  let isFound = false;
  listpackItems(pack, () => {
    isFound = true;
  });
  return isFound;
}

export function listpackItems(pack: Uint8Array, onPadded?: () => void): PackedItem[] {
  const reader = new PackReader(pack);
  if (reader.u32() !== pack.length) throw notPacked();
  reader.at = LISTPACK_HEAD;
  const items: PackedItem[] = [];
  for (let first = reader.u8(); first !== END; first = reader.u8()) {
    const begin = reader.at - 1;
    items.push(listpackItem(reader, first));
    const bytes = reader.at - begin;
    const isAmbiguous = AMBIGUOUS_SIZES.includes(bytes);
    const isShort = isAmbiguous && pack[reader.at] !== 0;
    if (isAmbiguous && !isShort) onPadded?.();
    reader.at += lengthBytes(bytes) - Number(isShort);
  }
  if (!reader.isAtEnd) throw notPacked();
  return items;
}

function listpackItem(reader: PackReader, first: number): PackedItem {
  if (first < 0x80) return first;
  if (first < 0xc0) return reader.take(first & 0x3f);
  if (first < 0xe0) {
    const value = ((first & 0x1f) << 8) | reader.u8();
    return value < 0x1000 ? value : value - 0x2000;
  }
  if (first < 0xf0) return reader.take(((first & 0x0f) << 8) | reader.u8());
  if (first === 0xf0) return reader.take(reader.u32());
  const bytes = [2, 3, 4, 8][first - 0xf1];
  if (bytes === undefined) throw notPacked();
  return reader.integer(bytes);
}

/** Returns the size of the backward length that follows a listpack element of `bytes` bytes. */
export function lengthBytes(bytes: number): number {
  if (bytes <= 127) return 1;
  if (bytes < 16383) return 2;
  if (bytes < 2097151) return 3;
  return bytes < 268435455 ? 4 : 5;
}

export function ziplistItems(pack: Uint8Array): PackedItem[] {
  const reader = new PackReader(pack);
  if (reader.u32() !== pack.length) throw notPacked();
  reader.at = ZIPLIST_HEAD;
  const items: PackedItem[] = [];
  for (let before = reader.u8(); before !== END; before = reader.u8()) {
    if (before === 0xfe) reader.u32();
    items.push(ziplistItem(reader, reader.u8()));
  }
  if (!reader.isAtEnd) throw notPacked();
  return items;
}

const ZIPLIST_INTEGERS: Readonly<Record<number, number>> = {
  192: 2,
  208: 4,
  224: 8,
  240: 3,
  254: 1,
};

function ziplistItem(reader: PackReader, first: number): PackedItem {
  if (first < 0x40) return reader.take(first);
  if (first < 0x80) return reader.take(((first & 0x3f) << 8) | reader.u8());
  if (first < 0xc0) return reader.take(reader.u32(true));
  const bytes = ZIPLIST_INTEGERS[first];
  if (bytes !== undefined) return reader.integer(bytes);
  // The integers 0 to 12 are stored in the encoding byte itself.
  if (first <= 0xf0 || first > 0xfd) throw notPacked();
  return (first & 0x0f) - 1;
}

export function zipmapItems(pack: Uint8Array): PackedItem[] {
  const reader = new PackReader(pack);
  reader.u8();
  const items: PackedItem[] = [];
  for (let length = reader.u8(); length !== END; length = reader.u8()) {
    items.push(reader.take(length === 0xfe ? reader.u32() : length));
    const bytes = reader.u8();
    const valueBytes = bytes === 0xfe ? reader.u32() : bytes;
    const free = reader.u8();
    items.push(reader.take(valueBytes));
    reader.take(free);
  }
  if (!reader.isAtEnd) throw notPacked();
  return items;
}

export function integerItems(pack: Uint8Array): PackedItem[] {
  const reader = new PackReader(pack);
  const [bytes, count] = [reader.u32(), reader.u32()];
  if (![2, 4, 8].includes(bytes) || count * bytes !== pack.length - 8) throw notPacked();
  return Array.from({ length: count }, () => reader.integer(bytes));
}

const notPacked = () => broken("the encoding of a collection is invalid");
