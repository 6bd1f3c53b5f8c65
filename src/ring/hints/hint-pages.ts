/**
 * How hints lie in a Persistence: pages of frames, in the order in which they were written, for
 * each member and each range of the ring.
 *
 *   key     0 u8 AREA.hints   1 the member, UTF-8, ended by 0   then 16 bytes: last position of the range, u64 number of the page
 *   value   0 u32 hints   4 u32 checksum of the key and all else, 0 for none   8 f64 when the first was written, ms since the epoch   16 u64 oldest stamp   24 frames
 *
 * Keys are big-endian, so that they lie in this order; values are little-endian, as frames are.
 */
import { crc32 } from "../../base/crc32.ts";
import { AREA } from "../../store/persistence.ts";

/** What a page says in front of its frames. */
export interface HintPageHead {
  readonly hints: number;
  /** When the first of them was written, in ms since the epoch. */
  readonly writtenAt: number;
  /** The oldest of their stamps, or an older one. */
  readonly oldest: bigint;
}

/** Whose hints they are, of which range, and which of its pages. */
export interface HintPageName {
  /** The member, as placeName() calls it. */
  readonly owner: string;
  /** The last position of the range. */
  readonly rangeEnd: bigint;
  readonly page: number;
}

/** Bytes in front of the frames of a page. */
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

/** Undefined for a key that is none of a page of hints. */
export function decodeHintKey(key: Uint8Array): HintPageName | undefined {
  const end = key.length - END_BYTES - PAGE_BYTES;
  if (end < 2 || key[0] !== AREA.hints || key[end - 1] !== 0) return undefined;
  const data = new DataView(key.buffer, key.byteOffset, key.length);
  return {
    owner: new TextDecoder().decode(key.subarray(1, end - 1)),
    rangeEnd: (data.getBigUint64(end) << 64n) | data.getBigUint64(end + 8),
    page: Number(data.getBigUint64(end + END_BYTES)),
  };
}

/** From where to where the keys of a member's pages lie; without one, of all. */
export function hintsOf(owner?: string): readonly [from: Uint8Array, to: Uint8Array] {
  if (owner === undefined) return [Uint8Array.of(AREA.hints), Uint8Array.of(AREA.hints + 1)];
  const name = new TextEncoder().encode(owner);
  const from = Uint8Array.of(AREA.hints, ...name, 0);
  return [from, Uint8Array.of(AREA.hints, ...name, 1)];
}

/** Writes the head into the first HINT_HEAD_BYTES of a page. */
export function putHintHead(page: Uint8Array, { hints, writtenAt, oldest }: HintPageHead): void {
  const data = new DataView(page.buffer, page.byteOffset, page.length);
  data.setUint32(0, hints, true);
  data.setFloat64(8, writtenAt, true);
  data.setBigUint64(16, oldest, true);
}

/** Writes the checksum of a page that is kept under a key into its head. */
export function sealHints(key: Uint8Array, page: Uint8Array): void {
  viewOf(page).setUint32(SUM_AT, sumOf(key, page), true);
}

/**
 * Whether a page is as it was written, and where. A release that knew of no checksums has written
 * none.
 */
export function areSound(key: Uint8Array, page: Uint8Array): boolean {
  if (page.length < HINT_HEAD_BYTES) return false;
  const sum = viewOf(page).getUint32(SUM_AT, true);
  return sum === 0 || sum === sumOf(key, page);
}

const SUM_AT = 4;

/** Never 0. */
function sumOf(key: Uint8Array, page: Uint8Array): number {
  const head = crc32(page.subarray(0, SUM_AT), crc32(key));
  return crc32(page.subarray(SUM_AT + 4), head) || 1;
}

const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

/** Undefined for what is no page. */
export function readHintHead(page: Uint8Array): HintPageHead | undefined {
  if (page.length < HINT_HEAD_BYTES) return undefined;
  const data = new DataView(page.buffer, page.byteOffset, page.length);
  const writtenAt = data.getFloat64(8, true);
  if (!Number.isFinite(writtenAt)) return undefined;
  return { hints: data.getUint32(0, true), writtenAt, oldest: data.getBigUint64(16, true) };
}
