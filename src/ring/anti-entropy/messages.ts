/**
 * The requests with which replicas compare ranges (REQUEST_KIND.compare), and their answers.
 * Numbers are little-endian. A range is identified by its name (placement/ranges.ts).
 *
 *   SUMS      0 u8 1   1 u8 bits   2 u16 ranges   4 u32 1 if the answer must not be "again", else 0
 *             per range: 0 u32 name   4 u32 0   8 u64 sum of all leaves   16 u64 horizon
 *   answer    per range: 0 u8 VERDICT. After "differs": 1 u16 symbols, and a sketch of the leaves.
 *             After "again": 1 u64 horizon
 *   LEAVES    0 u8 2   1 u8 bits   2 u16 0   4 u32 name   8 u32 symbols
 *   answer    a sketch of the leaves
 *   ENTRIES   0 u8 3   1 u8 bits   2 u16 0   4 u32 name   8 u32 symbols   12 leaves (leaf-set.ts)
 *   answer    a sketch of the elements of the entries in those leaves
 *   RECORDS   0 u8 4   1 u8 bits   2 u8 next database (16: no records wanted)
 *             3 u8 maximum size of the page in KiB (0: any)   4 u32 name
 *             8 u32 cursor   12 u32 number of wanted elements (2^32 - 1: all)
 *             16 leaves, the elements (u64, ascending), frames to apply
 *   answer    0 u8 next database (16: complete)   1 u8[3] 0   4 u32 cursor   8 u32 records changed
 *             12 u32 0   16 u64 oldest stamp that was new (2^64 - 1: none)   24 frames
 *   PROVEN    0 u8 5   1 u8[3] 0   4 u32 ms since the comparison began
 *             8 u32 names of the ranges that differed only in recent writes
 *   answer    empty
 */
import { RingletError } from "../../base/errors.ts";
import { RANGE } from "../../base/layouts/routing.ts";
import { decodeLeaves, encodeLeaves, type LeafSet } from "../../cluster/placement/leaf-set.ts";
import { concat } from "../../codec/concat.ts";
import type { AppliedRecords, Place } from "./replica-records.ts";

export const VERDICT = {
  equal: 0,
  differs: 1,
  /** The answering member is not a replica of the range. */
  unknown: 2,
  /**
   * The request must be repeated, because the answering member has a later horizon or had to
   * rebuild its digests first.
   */
  again: 3,
} as const;

export type CompareRequest =
  | {
      readonly kind: "sums";
      readonly bits: number;
      readonly asItIs: boolean;
      readonly ranges: readonly RangeSum[];
    }
  | { readonly kind: "proven"; readonly agoMs: number; readonly names: readonly number[] }
  | {
      readonly kind: "leaves";
      readonly bits: number;
      readonly name: number;
      readonly symbols: number;
    }
  | {
      readonly kind: "entries";
      readonly bits: number;
      readonly name: number;
      readonly symbols: number;
      readonly leaves: LeafSet;
    }
  | ({ readonly kind: "records"; readonly name: number } & RecordsRequest);

/** The digest and the horizon of a range. */
export interface RangeSum {
  readonly name: number;
  readonly sum: bigint;
  readonly horizon: bigint;
}

export interface RecordsRequest {
  /** The position from which the wanted records are read. Undefined if none are wanted. */
  readonly from: Place | undefined;
  readonly leaves: LeafSet;
  /** The elements of the wanted records, ascending. Undefined for all records in the leaves. */
  readonly elements: BigUint64Array | undefined;
  /** Lowers the approximate size of the page in the answer. */
  readonly maxBytes?: number | undefined;
  /** The frames of records that the answering member lacks. */
  readonly frames: Uint8Array;
}

export interface RecordsAnswer {
  /** The position of the next page. Undefined if all records have been sent. */
  readonly next: Place | undefined;
  /** The result of applying the frames of the request. */
  readonly applied: AppliedRecords;
  readonly frames: Uint8Array;
}

const KIB = 1024;
const SUMS = 1;
const LEAVES = 2;
const ENTRIES = 3;
const RECORDS = 4;
const PROVEN = 5;
const RANGE_BYTES = 24;
const SUMS_BYTES = 8;
/** The size of an answer's header. */
const ANSWER_BYTES = 24;
const NO_DATABASE = 16;
const ALL_ELEMENTS = 0xffff_ffff;
/** The maximum number of symbols in a request. */
export const MAX_SYMBOLS = 16_384;
/** The maximum number of ranges in a request. */
export const MAX_RANGES = 4096;

/** Returns true if a request is the first of a comparison. */
export const beginsComparison = ([kind]: Uint8Array): boolean => kind === SUMS;

export function encodeCompare(request: CompareRequest): Uint8Array {
  switch (request.kind) {
    case "sums": {
      const { bits, ranges, asItIs } = request;
      const bytes = new Uint8Array(SUMS_BYTES + RANGE_BYTES * ranges.length);
      const data = new DataView(bytes.buffer);
      bytes.set([SUMS, bits]);
      data.setUint16(2, ranges.length, true);
      data.setUint32(4, asItIs ? 1 : 0, true);
      let at = SUMS_BYTES;
      for (const { name, sum, horizon } of ranges) {
        data.setUint32(at, name, true);
        data.setBigUint64(at + 8, sum, true);
        data.setBigUint64(at + 16, horizon, true);
        at += RANGE_BYTES;
      }
      return bytes;
    }
    case "proven": {
      const words = Uint32Array.of(PROVEN, request.agoMs, ...request.names);
      return new Uint8Array(words.buffer);
    }
    case "leaves":
      return head(LEAVES, request.bits, request.name, request.symbols);
    case "entries": {
      const { bits, name, symbols, leaves } = request;
      return concat([head(ENTRIES, bits, name, symbols), encodeLeaves(leaves)]);
    }
    case "records": {
      const { from, leaves, elements, frames, name, maxBytes = 0 } = request;
      const first = new Uint8Array(16);
      first.set(head(RECORDS, leaves.bits, name, from?.cursor ?? 0));
      first[2] = from?.database ?? NO_DATABASE;
      first[3] = maxBytes > 0xff * KIB ? 0 : Math.ceil(maxBytes / KIB);
      new DataView(first.buffer).setUint32(12, elements?.length ?? ALL_ELEMENTS, true);
      return concat([first, encodeLeaves(leaves), bytesOf(elements), frames]);
    }
  }
}

/** Decodes a request. Throws RingletError BAD_REQUEST. */
export function decodeCompare(bytes: Uint8Array): CompareRequest {
  const request = read(bytes);
  if (request !== undefined) return request;
  throw new RingletError("BAD_REQUEST", "a request to compare ranges is malformed");
}

function read(bytes: Uint8Array): CompareRequest | undefined {
  const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const [kind, bits = 0] = bytes;
  if (bytes.length < 4 || bits > RANGE.leafBits) return undefined;
  if (kind === SUMS) {
    const count = data.getUint16(2, true);
    const length = SUMS_BYTES + RANGE_BYTES * count;
    if (bytes.length !== length || count > MAX_RANGES) return undefined;
    const ranges = Array.from({ length: count }, (_, i) => {
      const at = SUMS_BYTES + RANGE_BYTES * i;
      return {
        name: data.getUint32(at, true),
        sum: data.getBigUint64(at + 8, true),
        horizon: data.getBigUint64(at + 16, true),
      };
    });
    return { kind: "sums", bits, asItIs: data.getUint32(4, true) !== 0, ranges };
  }
  if (kind === PROVEN) {
    if (bytes.length < 8 || bytes.length % 4 !== 0) return undefined;
    const [agoMs, ...names] = new Uint32Array(bytes.slice(4).buffer);
    return names.length > MAX_RANGES ? undefined : { kind: "proven", agoMs: agoMs!, names };
  }
  if (bytes.length < 12) return undefined;
  const name = data.getUint32(4, true);
  const word = data.getUint32(8, true);
  if (kind === RECORDS) return readRecords(bytes, data, bits, name, word);
  if (word > MAX_SYMBOLS) return undefined;
  if (kind === LEAVES) {
    return bytes.length === 12 ? { kind: "leaves", bits, name, symbols: word } : undefined;
  }
  const read = kind === ENTRIES ? decodeLeaves(bytes, 12, bits) : undefined;
  if (read?.end !== bytes.length) return undefined;
  return { kind: "entries", bits, name, symbols: word, leaves: read.leaves };
}

function readRecords(
  bytes: Uint8Array,
  data: DataView,
  bits: number,
  name: number,
  cursor: number,
): CompareRequest | undefined {
  const database = bytes[2]!;
  const read = bytes.length < 16 ? undefined : decodeLeaves(bytes, 16, bits);
  if (read === undefined || database > NO_DATABASE) return undefined;
  const count = data.getUint32(12, true);
  const isAll = count === ALL_ELEMENTS;
  const end = read.end + (isAll ? 0 : 8 * count);
  if (end > bytes.length) return undefined;
  return {
    kind: "records",
    name,
    from: database === NO_DATABASE ? undefined : { database, cursor },
    leaves: read.leaves,
    elements: isAll ? undefined : new BigUint64Array(bytes.slice(read.end, end).buffer),
    maxBytes: bytes[3]! * KIB || undefined,
    frames: bytes.subarray(end),
  };
}

export function encodeRecordsAnswer({ next, applied, frames }: RecordsAnswer): Uint8Array {
  const first = new Uint8Array(ANSWER_BYTES);
  const data = new DataView(first.buffer);
  first[0] = next?.database ?? NO_DATABASE;
  data.setUint32(4, next?.cursor ?? 0, true);
  data.setUint32(8, applied.count, true);
  data.setBigUint64(16, applied.oldest, true);
  return concat([first, frames]);
}

/** Decodes the answer to RECORDS. Throws RingletError BAD_ANSWER. */
export function decodeRecordsAnswer(bytes: Uint8Array): RecordsAnswer {
  if (bytes.length < ANSWER_BYTES || bytes[0]! > NO_DATABASE) throw badAnswer();
  const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const next =
    bytes[0] === NO_DATABASE ? undefined : { database: bytes[0]!, cursor: data.getUint32(4, true) };
  const applied = { count: data.getUint32(8, true), oldest: data.getBigUint64(16, true) };
  return { next, applied, frames: bytes.subarray(ANSWER_BYTES) };
}

/** Returns the error for a malformed answer. */
export function badAnswer(): RingletError {
  return new RingletError("BAD_ANSWER", "the answer to a comparison of ranges is malformed");
}

function head(kind: number, bits: number, name: number, word: number): Uint8Array {
  const bytes = new Uint8Array(12);
  const data = new DataView(bytes.buffer);
  bytes.set([kind, bits]);
  data.setUint32(4, name, true);
  data.setUint32(8, word, true);
  return bytes;
}

/** Returns the bytes of the elements. All supported platforms are little-endian. */
function bytesOf(elements: BigUint64Array | undefined): Uint8Array {
  if (elements === undefined) return new Uint8Array(0);
  return new Uint8Array(elements.buffer, elements.byteOffset, elements.byteLength);
}
