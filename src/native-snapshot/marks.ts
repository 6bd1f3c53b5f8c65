/**
 * Marks describe the records or commands of a stream, so that a receiver can check them. A mark has
 * the header of a frame (link/frame.ts), with a type that only snapshots use:
 *
 *   FIRST       0x40   8 f64 time   16 key
 *   LAST        0x41   8 f64 number of frames or commands since FIRST   16 key
 *   DIGESTS     0x42   8 f64 time   16 for each key: u64 digest, u32 key length and two flags,
 *                      u64 expiry if flagged, f64 earliest expiry of a field if flagged, key
 *   INCOMPLETE  0x43   8 the reason in UTF-8
 *
 * FIRST and LAST enclose a value that travels in parts. DIGESTS follows the keys that it describes
 * in the same stream, and lists every live key since the previous DIGESTS. Keys and fields that
 * had expired at the sender's `time` have no part in a digest.
 */

import { areEqualBytes } from "../base/compare-bytes.ts";
import { RingletError } from "../base/errors.ts";
import { AUX, FRAME_AT } from "../base/layouts/frames.ts";
import { STATE_AT } from "../base/layouts/merge-states.ts";
import { u32At } from "../base/little-endian.ts";
import { decodeWrite, FRAME, FRAME_BYTES, frameHead, newFrame, view } from "../link/frame.ts";
import type { SnapshotRequest } from "./snapshot.ts";
import { UnreadableKey } from "./unreadable-key.ts";

interface OfKey {
  readonly database: number;
  readonly key: Uint8Array;
}

export interface DigestsMark {
  readonly type: "digests";
  readonly database: number;
  readonly time: number;
  /** The output of DigestList, which digestsIn() reads. */
  readonly entries: Uint8Array;
}

export type Mark =
  | ({ readonly type: "first"; readonly time: number } & OfKey)
  | ({ readonly type: "last"; readonly parts: number } & OfKey)
  | DigestsMark
  | { readonly type: "incomplete"; readonly reason: string };

/** The digest of a key. Times are in ms since the epoch, or 0 for none. */
export interface DigestEntry {
  readonly key: Uint8Array;
  readonly digest: bigint;
  readonly expiry: bigint;
  readonly fieldExpiry: number;
}

const MARK = { first: 0x40, last: 0x41, digests: 0x42, incomplete: 0x43 } as const;
/** The offset of a mark's key or entries. */
const BODY_AT = FRAME_BYTES.header + 8;
const ENTRY_AT = { keyLength: 8, rest: 12 } as const;
const ENTRY_FLAG = { hasExpiry: 1 << 31, hasFieldExpiry: 1 << 30 } as const;
const KEY_LENGTH_MASK = ENTRY_FLAG.hasFieldExpiry - 1;
const TIME_BYTES = 8;

export const isMark = (frame: Uint8Array): boolean =>
  frame[FRAME_AT.type]! >= MARK.first && frame[FRAME_AT.type]! <= MARK.incomplete;

/** Returns true if a frame adds elements to the plain collection of the previous frame. */
export const continuesValue = (frame: Uint8Array): boolean =>
  frame[FRAME_AT.type] === FRAME.write && frame[FRAME_AT.aux] === AUX.changed;

/** Returns the marks with which every stream of a snapshot starts. */
export const salvageMarks = ({ isSalvage }: SnapshotRequest): Mark[] =>
  isSalvage
    ? [
        {
          type: "incomplete",
          reason: "it was salvaged from one member, which may lack acknowledged writes",
        },
      ]
    : [];

export function encodeMark(mark: Mark): Uint8Array {
  if (mark.type === "incomplete") {
    const reason = new TextEncoder().encode(mark.reason);
    const frame = newFrame(FRAME_BYTES.header + reason.length, MARK.incomplete);
    frame.set(reason, FRAME_BYTES.header);
    return frame;
  }
  const body = mark.type === "digests" ? mark.entries : mark.key;
  const frame = newFrame(BODY_AT + body.length, MARK[mark.type], mark.database);
  view(frame).setFloat64(FRAME_BYTES.header, mark.type === "last" ? mark.parts : mark.time, true);
  frame.set(body, BODY_AT);
  return frame;
}

/** Decodes a mark, whose bytes are views of the frame. Throws RingletError BAD_FRAME. */
export function decodeMark(frame: Uint8Array): Mark {
  if (frame.length < FRAME_BYTES.header || !isMark(frame)) throw badMark();
  const { type, database, length } = frameHead(frame);
  if (length !== frame.length) throw badMark();
  if (type === MARK.incomplete) {
    const reason = new TextDecoder().decode(frame.subarray(FRAME_BYTES.header));
    return { type: "incomplete", reason };
  }
  if (length < BODY_AT) throw badMark();
  const number = view(frame).getFloat64(FRAME_BYTES.header, true);
  const body = frame.subarray(BODY_AT);
  if (type === MARK.first) return { type: "first", database, time: number, key: body };
  if (type === MARK.last) return { type: "last", database, parts: number, key: body };
  let at = 0;
  while (at + ENTRY_AT.rest <= body.length) at += entryBytes(u32At(body, at + ENTRY_AT.keyLength));
  if (at !== body.length) throw badMark();
  return { type: "digests", database, time: number, entries: body };
}

const entryBytes = (lengthAndFlags: number): number =>
  ENTRY_AT.rest +
  (lengthAndFlags & ENTRY_FLAG.hasExpiry ? TIME_BYTES : 0) +
  (lengthAndFlags & ENTRY_FLAG.hasFieldExpiry ? TIME_BYTES : 0) +
  (lengthAndFlags & KEY_LENGTH_MASK);

/** Collects the entries of a DIGESTS mark. */
export class DigestList {
  #bytes = new Uint8Array(1024);
  #data = view(this.#bytes);
  #length = 0;

  /** Copies the key. */
  add(key: Uint8Array, { digest, expiry, fieldExpiry }: Omit<DigestEntry, "key">): void {
    const at = this.#append(key.length, expiry !== 0n, fieldExpiry !== 0);
    const keyAt = this.#length - key.length;
    this.#data.setBigUint64(at, digest, true);
    if (expiry !== 0n) this.#data.setBigUint64(at + ENTRY_AT.rest, expiry, true);
    if (fieldExpiry !== 0) this.#data.setFloat64(keyAt - TIME_BYTES, fieldExpiry, true);
    this.#bytes.set(key, keyAt);
  }

  /** Like add(), but creates no object. The digest and the key are in `bytes`, and no field expires. */
  addFrom(
    bytes: Uint8Array,
    digestAt: number,
    keyAt: number,
    keyEnd: number,
    expiry: number,
  ): void {
    const at = this.#append(keyEnd - keyAt, expiry !== 0, false);
    const list = this.#bytes;
    for (let i = 0; i < ENTRY_AT.keyLength; i++) list[at + i] = bytes[digestAt + i]!;
    if (expiry !== 0) {
      this.#data.setUint32(at + ENTRY_AT.rest, expiry, true);
      this.#data.setUint32(at + ENTRY_AT.rest + 4, expiry / 2 ** 32, true);
    }
    for (let from = keyEnd, to = this.#length; from > keyAt;) list[--to] = bytes[--from]!;
  }

  /** Makes space for an entry, and returns its offset. */
  #append(keyLength: number, hasExpiry: boolean, hasFieldExpiry: boolean): number {
    const lengthAndFlags =
      keyLength |
      (hasExpiry ? ENTRY_FLAG.hasExpiry : 0) |
      (hasFieldExpiry ? ENTRY_FLAG.hasFieldExpiry : 0);
    const at = this.#length;
    this.#length += entryBytes(lengthAndFlags);
    if (this.#length > this.#bytes.length) {
      const larger = new Uint8Array(2 * this.#length);
      larger.set(this.#bytes);
      this.#bytes = larger;
      this.#data = view(larger);
    }
    this.#data.setInt32(at + ENTRY_AT.keyLength, lengthAndFlags, true);
    return at;
  }

  /** Returns a mark with the entries so far, and empties the list. */
  take(database: number, time: number): DigestsMark {
    const entries = this.#bytes.slice(0, this.#length);
    this.#length = 0;
    return { type: "digests", database, time, entries };
  }
}

/** Yields the entries of a mark. The keys are views of it. */
export function* digestsIn({ entries }: DigestsMark): Generator<DigestEntry, void, void> {
  const data = view(entries);
  for (let at = 0; at < entries.length;) {
    const lengthAndFlags = data.getInt32(at + ENTRY_AT.keyLength, true);
    const end = at + entryBytes(lengthAndFlags);
    const keyAt = end - (lengthAndFlags & KEY_LENGTH_MASK);
    const hasExpiry = lengthAndFlags & ENTRY_FLAG.hasExpiry;
    const hasFieldExpiry = lengthAndFlags & ENTRY_FLAG.hasFieldExpiry;
    yield {
      key: entries.subarray(keyAt, end),
      digest: data.getBigUint64(at, true),
      expiry: hasExpiry ? data.getBigUint64(at + ENTRY_AT.rest, true) : 0n,
      fieldExpiry: hasFieldExpiry ? data.getFloat64(keyAt - TIME_BYTES, true) : 0,
    };
    at = end;
  }
}

/** Like digestsIn(), but passes the offsets in `entries`. `expiryAt` is 0 if the key has no expiry. */
export function visitDigests(
  { entries }: DigestsMark,
  visit: (digestAt: number, expiryAt: number, keyAt: number, end: number) => void,
): void {
  for (let at = 0; at < entries.length;) {
    const lengthAndFlags = u32At(entries, at + ENTRY_AT.keyLength);
    const end = at + entryBytes(lengthAndFlags);
    const expiryAt = lengthAndFlags & ENTRY_FLAG.hasExpiry ? at + ENTRY_AT.rest : 0;
    visit(at, expiryAt, end - (lengthAndFlags & KEY_LENGTH_MASK), end);
    at = end;
  }
}

/** Checks that each value in parts is complete. Its methods throw RingletError BAD_FRAME. */
export class PartCount {
  #open: OfKey | undefined;
  #parts = 0;
  #previous: Uint8Array | undefined;

  /** Counts a command. */
  count(): void {
    this.#parts++;
  }

  /** Counts a frame, and checks that it belongs where it is. */
  countFrame(frame: Uint8Array): void {
    const open = this.#open;
    if (open === undefined) {
      if (continuesValue(frame)) throw missingPart(decodeWrite(frame), "its first mark is missing");
      return;
    }
    const write = frame[FRAME_AT.type] === FRAME.write ? decodeWrite(frame) : undefined;
    if (write?.database !== open.database || !areEqualBytes(write.key, open.key))
      throw missingPart(open, "one of its parts belongs to another key");
    if (this.#parts === 0 && continuesValue(frame))
      throw missingPart(open, "its first part is missing");
    // Only parts without elements can be equal.
    const isLong = write.value.length > STATE_AT.elements;
    if (this.#parts++ > 0 && isLong && areEqualBytes(frame, this.#previous!))
      throw missingPart(open, "a part is repeated");
    this.#previous = frame;
  }

  take(mark: Mark): void {
    if (mark.type !== "last") {
      this.end();
      if (mark.type === "first") this.#open = { ...mark, key: mark.key.slice() };
      this.#parts = 0;
      return;
    }
    const open = this.#open;
    if (open?.database !== mark.database || !areEqualBytes(open.key, mark.key))
      throw missingPart(mark, "its first mark is missing");
    if (this.#parts !== mark.parts)
      throw missingPart(mark, `it has ${this.#parts} parts instead of ${mark.parts}`);
    this.#open = undefined;
  }

  /** Must be called at the end of a stream. */
  end(): void {
    if (this.#open !== undefined) throw missingPart(this.#open, "its last mark is missing");
  }
}

/** The methods with which the reader of a stream checks its parts. */
export type PartCheck = Pick<PartCount, "count" | "countFrame" | "take" | "end">;

export const missingPart = (place: OfKey, reason: string): UnreadableKey =>
  new UnreadableKey(place, `is incomplete: ${reason}`);

const badMark = (): RingletError => new RingletError("BAD_FRAME", "a mark is invalid");
