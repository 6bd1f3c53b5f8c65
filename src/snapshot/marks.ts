/**
 * Marks describe the records or commands of a stream, so that a receiver can check them. A mark has
 * the header of a frame (link/frame.ts), with a type that only snapshots use:
 *
 *   FIRST       0x40   8 key
 *   LAST        0x41   8 u32 number of frames or commands since FIRST   12 key
 *   DIGESTS     0x42   8 for each key: u64 digest, u64 expiry, u32 key length, key
 *   INCOMPLETE  0x43   8 the reason in UTF-8
 *
 * FIRST and LAST enclose a value that travels in parts. DIGESTS follows the keys that it describes
 * in the same stream, and lists every live key since the previous DIGESTS.
 */

import { RingletError } from "../base/errors.ts";
import { AUX, FRAME_AT } from "../base/layouts/frames.ts";
import { setU32, u32At } from "../base/little-endian.ts";
import { sameBytes } from "../base/same-bytes.ts";
import { FRAME, FRAME_BYTES, frameHead, newFrame, view } from "../link/frame.ts";
import { shownKey } from "../rdb/shown-key.ts";

interface OfKey {
  readonly database: number;
  readonly key: Uint8Array;
}

export interface DigestsMark {
  readonly type: "digests";
  readonly database: number;
  /** The output of encodeDigests(), which digestsIn() reads. */
  readonly entries: Uint8Array;
}

export type Mark =
  | ({ readonly type: "first" } & OfKey)
  | ({ readonly type: "last"; readonly parts: number } & OfKey)
  | DigestsMark
  | { readonly type: "incomplete"; readonly reason: string };

export interface KeyDigest {
  readonly key: Uint8Array;
  readonly digest: bigint;
  /** The earliest expiry of the key and its hash fields in ms since the epoch, or 0 for none. */
  readonly expiry: number;
}

const MARK = { first: 0x40, last: 0x41, digests: 0x42, incomplete: 0x43 } as const;
const ENTRY_AT = { expiry: 8, keyLength: 16, key: 20 } as const;
const COUNT_BYTES = 4;

export const isMark = (frame: Uint8Array): boolean =>
  frame[FRAME_AT.type]! >= MARK.first && frame[FRAME_AT.type]! <= MARK.incomplete;

/** Returns true if a frame adds elements to the plain collection of the previous frame. */
export const continuesValue = (frame: Uint8Array): boolean =>
  frame[FRAME_AT.type] === FRAME.write && frame[FRAME_AT.aux] === AUX.changed;

export function encodeMark(mark: Mark): Uint8Array {
  const body =
    mark.type === "incomplete"
      ? new TextEncoder().encode(mark.reason)
      : mark.type === "digests"
        ? mark.entries
        : mark.key;
  const at = FRAME_BYTES.header + (mark.type === "last" ? COUNT_BYTES : 0);
  const frame = newFrame(at + body.length, MARK[mark.type], "database" in mark ? mark.database : 0);
  if (mark.type === "last") setU32(frame, FRAME_BYTES.header, mark.parts);
  frame.set(body, at);
  return frame;
}

/** Decodes a mark, whose bytes are views of the frame. Throws RingletError BAD_FRAME. */
export function decodeMark(frame: Uint8Array): Mark {
  if (frame.length < FRAME_BYTES.header) throw badMark();
  const { type, database, length } = frameHead(frame);
  const body = frame.subarray(FRAME_BYTES.header);
  if (length !== frame.length) throw badMark();
  if (type === MARK.first) return { type: "first", database, key: body };
  if (type === MARK.incomplete)
    return { type: "incomplete", reason: new TextDecoder().decode(body) };
  if (type === MARK.last && body.length >= COUNT_BYTES)
    return { type: "last", database, parts: u32At(body, 0), key: body.subarray(COUNT_BYTES) };
  if (type !== MARK.digests) throw badMark();
  let at = 0;
  while (at + ENTRY_AT.key <= body.length)
    at += ENTRY_AT.key + u32At(body, at + ENTRY_AT.keyLength);
  if (at !== body.length) throw badMark();
  return { type: "digests", database, entries: body };
}

export function encodeDigests(digests: readonly KeyDigest[]): Uint8Array {
  const length = digests.reduce((sum, { key }) => sum + ENTRY_AT.key + key.length, 0);
  const entries = new Uint8Array(length);
  const data = view(entries);
  let at = 0;
  for (const { key, digest, expiry } of digests) {
    data.setBigUint64(at, digest, true);
    data.setBigUint64(at + ENTRY_AT.expiry, BigInt(expiry), true);
    data.setUint32(at + ENTRY_AT.keyLength, key.length, true);
    entries.set(key, at + ENTRY_AT.key);
    at += ENTRY_AT.key + key.length;
  }
  return entries;
}

/** Yields the entries of a mark. The keys are views of it. */
export function* digestsIn({ entries }: DigestsMark): Generator<KeyDigest, void, void> {
  const data = view(entries);
  for (let at = 0; at < entries.length; ) {
    const end = at + ENTRY_AT.key + data.getUint32(at + ENTRY_AT.keyLength, true);
    yield {
      key: entries.subarray(at + ENTRY_AT.key, end),
      digest: data.getBigUint64(at, true),
      expiry:
        u32At(entries, at + ENTRY_AT.expiry) + u32At(entries, at + ENTRY_AT.expiry + 4) * 2 ** 32,
    };
    at = end;
  }
}

/** Checks that each value in parts is complete. Its methods throw RingletError BAD_FRAME. */
export class PartCount {
  #open: OfKey | undefined;
  #parts = 0;

  /** True between a first mark and its last mark. */
  get isInValue(): boolean {
    return this.#open !== undefined;
  }

  /** Counts a frame or a command. */
  count(): void {
    this.#parts++;
  }

  take(mark: Mark): void {
    if (mark.type !== "last") {
      this.end();
      if (mark.type === "first") this.#open = { ...mark, key: mark.key.slice() };
      this.#parts = 0;
      return;
    }
    const open = this.#open;
    if (open?.database !== mark.database || !sameBytes(open.key, mark.key))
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

export const missingPart = ({ database, key }: OfKey, reason: string): RingletError =>
  new RingletError(
    "BAD_FRAME",
    `the key ${shownKey(key)} of database ${database} is incomplete: ${reason}`,
  );

const badMark = (): RingletError => new RingletError("BAD_FRAME", "a mark is invalid");
