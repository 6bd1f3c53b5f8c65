/**
 * The storage format of hints. For each member and each range of the ring, a Persistence holds
 * pages of frames in the order in which they were written.
 *
 *   key     u8        AREA.hints
 *           text      the member's name in UTF-8, terminated by 0
 *           16 bytes  last position of the range
 *           u64       page number
 *
 *   value    0  u32  number of hints, where each write of a BATCH frame counts as one
 *            4  u32  checksum of the key and the rest of the value, or 0 for none
 *            8  f64  time at which the first hint was written, in ms since the Unix epoch
 *           16  u64  oldest stamp
 *           24       frames
 *
 * Keys are big-endian so that they sort in this order. Values are little-endian, like frames.
 */

import { crc32 } from "../../base/crc32.ts";
import { decodeUtf8 } from "../../base/utf8.ts";
import { view } from "../../link/frame.ts";
import { AREA } from "../../store/persistence.ts";

/** The header that precedes the frames of a page. */
export interface HintPageHead {
  readonly hints: number;
  /** When the first hint was written, in ms since the Unix epoch. */
  readonly writtenAt: number;
  /** A lower bound for the stamps of the hints. */
  readonly oldest: bigint;
}

/** Identifies a page by member, range and page number. */
export interface HintPageName {
  /** The member's name, as returned by placeName(). */
  readonly owner: string;
  /** The last position of the range. */
  readonly rangeEnd: bigint;
  readonly page: number;
}

/** The size of a page's header. */
export const HINT_HEAD_BYTES = 24;

const END_BYTES = 16;
const PAGE_BYTES = 8;

export function encodeHintKey({ owner, rangeEnd, page }: HintPageName): Uint8Array {
  const [from] = hintsOf(owner);
  const key = new Uint8Array(from.length + END_BYTES + PAGE_BYTES);
  const data = new DataView(key.buffer);
  key.set(from);
  data.setBigUint64(from.length, rangeEnd >> 64n);
  data.setBigUint64(from.length + 8, BigInt.asUintN(64, rangeEnd));
  data.setBigUint64(from.length + END_BYTES, BigInt(page));
  return key;
}

/** Decodes the key of a page. Returns undefined for any other key. */
export function decodeHintKey(key: Uint8Array): HintPageName | undefined {
  const end = key.length - END_BYTES - PAGE_BYTES;
  if (end < 2 || key[0] !== AREA.hints || key[end - 1] !== 0) return undefined;
  const data = new DataView(key.buffer, key.byteOffset, key.length);
  return {
    owner: decodeUtf8(key.subarray(1, end - 1)),
    rangeEnd: (data.getBigUint64(end) << 64n) | data.getBigUint64(end + 8),
    page: Number(data.getBigUint64(end + END_BYTES)),
  };
}

/** Returns the key range of a member's pages, or of all pages if `owner` is omitted. */
export function hintsOf(owner?: string): readonly [from: Uint8Array, to: Uint8Array] {
  if (owner === undefined) return [Uint8Array.of(AREA.hints), Uint8Array.of(AREA.hints + 1)];
  const name = new TextEncoder().encode(owner);
  const from = Uint8Array.of(AREA.hints, ...name, 0);
  return [from, Uint8Array.of(AREA.hints, ...name, 1)];
}

/** Writes the header into the first HINT_HEAD_BYTES of a page. */
export function putHintHead(page: Uint8Array, { hints, writtenAt, oldest }: HintPageHead): void {
  const data = new DataView(page.buffer, page.byteOffset, page.length);
  data.setUint32(0, hints, true);
  data.setFloat64(8, writtenAt, true);
  data.setBigUint64(16, oldest, true);
}

/** Computes the checksum of a page and its key, and writes it into the page's header. */
export function sealHints(key: Uint8Array, page: Uint8Array): void {
  view(page).setUint32(SUM_AT, sumOf(key, page), true);
}

/**
 * Returns true if a page is intact and stored under the right key. Pages from older releases have
 * no checksum and are accepted.
 */
export function areSound(key: Uint8Array, page: Uint8Array): boolean {
  if (page.length < HINT_HEAD_BYTES) return false;
  const sum = view(page).getUint32(SUM_AT, true);
  return sum === 0 || sum === sumOf(key, page);
}

const SUM_AT = 4;

/** Returns the checksum of a page and its key. It is never 0, which means "no checksum". */
function sumOf(key: Uint8Array, page: Uint8Array): number {
  const head = crc32(page.subarray(0, SUM_AT), crc32(key));
  return crc32(page.subarray(SUM_AT + 4), head) || 1;
}

/** Reads the header of a page. Returns undefined if the header is invalid. */
export function readHintHead(page: Uint8Array): HintPageHead | undefined {
  if (page.length < HINT_HEAD_BYTES) return undefined;
  const data = new DataView(page.buffer, page.byteOffset, page.length);
  const writtenAt = data.getFloat64(8, true);
  if (!Number.isFinite(writtenAt)) return undefined;
  return { hints: data.getUint32(0, true), writtenAt, oldest: data.getBigUint64(16, true) };
}
