/**
 * The format of the records file. After HEAD, it consists of entries:
 *
 *    0  u32  MARK
 *    4  u32  CRC-32 of bytes 8 to 28, which starts from the entry's offset in the file
 *    8  u32  length of the changes
 *   12  u32  CRC-32 of the changes
 *   16  u32  bootSum() of the writer
 *   20  f64  transaction ID
 *   28       changes: u8 KIND, key, and the value or the end of the range, each with a u32 length
 *
 * The file starts with a copy of all records and the changes that were made during the copy, in
 * entries with the transaction ID 0, and one transaction, which may be empty. These are synced before
 * the file gets its name. Each further entry is the next transaction, and is written only when the
 * previous entry has been synced.
 */
import { type Crc32, crc32 } from "../../base/crc32.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { fromLatin1 } from "../../base/latin1.ts";
import { u32At } from "../../base/little-endian.ts";
import type { Change } from "../persistence.ts";

export const RECORDS_FILE = "ringlet.records";
export const HEAD = "ringlet records 1\n";
export const HEADER_BYTES = 28;
/** The transaction ID of the entries that hold the initial copy. */
export const IN_COPY = 0;

const MARK = 0x9ec04d5a;
const AT = { headerSum: 4, length: 8, sum: 12, boot: 16, transaction: 20 } as const;
const KIND = { put: 1, delete: 2, clear: 3 } as const;

export interface Header {
  /** The length and the checksum of the changes. */
  readonly length: number;
  readonly sum: number;
  readonly boot: number;
  readonly transaction: number;
}

/** Shortens Disk.power. Returns 0 if there is no boot ID. */
export const bootSum = (power: string | undefined): number => crc32(fromLatin1(power ?? ""));

/** Encodes an entry for the file offset `at`. */
export function encodeEntry(
  changes: readonly Change[],
  at: number,
  { boot, transaction }: Pick<Header, "boot" | "transaction">,
  crc: Crc32,
): Uint8Array {
  const writer = new FieldWriter();
  writer.skip(HEADER_BYTES);
  for (const change of changes) {
    writer.u8(KIND[change.kind]);
    if (change.kind === "clear") writer.bytes(change.from).bytes(change.to);
    else writer.bytes(change.key);
    if (change.kind === "put") writer.bytes(change.value);
  }
  const entry = writer.done();
  const view = new DataView(entry.buffer, entry.byteOffset);
  view.setUint32(0, MARK, true);
  view.setUint32(AT.length, entry.length - HEADER_BYTES, true);
  view.setUint32(AT.sum, crc(entry.subarray(HEADER_BYTES)), true);
  view.setUint32(AT.boot, boot, true);
  view.setFloat64(AT.transaction, transaction, true);
  view.setUint32(AT.headerSum, headerSum(entry, at), true);
  return entry;
}

/** Returns undefined unless `bytes` start with an intact header for the file offset `at`. */
export function decodeHeader(bytes: Uint8Array, at: number): Header | undefined {
  if (bytes.length < HEADER_BYTES || u32At(bytes, 0) !== MARK) return undefined;
  if (u32At(bytes, AT.headerSum) !== headerSum(bytes, at)) return undefined;
  return {
    length: u32At(bytes, AT.length),
    sum: u32At(bytes, AT.sum),
    boot: u32At(bytes, AT.boot),
    transaction: new DataView(bytes.buffer, bytes.byteOffset).getFloat64(AT.transaction, true),
  };
}

/** Returns the first index from `from` on at which a header could start, or -1. */
export const findMark = (bytes: Uint8Array, from: number): number =>
  bytes.indexOf(MARK & 0xff, from);

/** Decodes the changes of an intact entry. They are views of `bytes`. */
export function* decodeChanges(bytes: Uint8Array): Generator<Change> {
  for (const reader = new FieldReader(bytes); !reader.isAtEnd;) {
    const kind = reader.u8();
    const key = reader.bytes();
    if (kind === KIND.put) yield { kind: "put", key, value: reader.bytes() };
    else if (kind === KIND.delete) yield { kind: "delete", key };
    else yield { kind: "clear", from: key, to: reader.bytes() };
  }
}

/** The offset is included, so that an entry inside a stored value is not taken for a real one. */
const headerSum = (entry: Uint8Array, at: number): number =>
  crc32(entry.subarray(AT.length, HEADER_BYTES), at >>> 0);
