/**
 * Encodes and decodes the version 2 frames that nodes exchange. base/layouts/frames.ts defines
 * their constants, and assembly/kernel/ring/links/frames.ts documents the kernel's frames. All
 * integers are little-endian, and numbers before fields are byte offsets.
 *
 *   header          0 u32 total length   4 u8 type   5 u8 flags (upper 4 bits) and database
 *                   (lower 4 bits)   6 u8 aux   7 u8 upper 4 bits of the database
 *
 *   WRITE    0x10   8 u64 stamp   16 u64 expiry << 16 | node   24 u32 key length   28 key, value
 *   READ     0x11   8 u64 stamp   16 u64 node   24 u32 key length   28 key, digest, elements
 *   BATCH    0x12   8 u64 stamp   16 u64 node   24 u32 count   28 that many WRITE frames
 *   FLOOR    0x13   8 u64 stamp   16 u64 node
 *   STALE    0x19   8 u64 stamp   16 u64 node   24 the rejected WRITE frame
 *   OLDER    0x1b   same as READ, without a digest
 *   REQUEST  0x30   8 u32 id   12 u32 timeout in ms (0: no response)   16 u8 kind   17 0 0 0
 *                   20 body
 *   RESPONSE 0x31   8 u32 id   12 u32 status (0 ok, 1 error)   16 body (UTF-8 text for an error)
 *   STATUS   0x32   8 JSON in UTF-8
 *   MEMBERS  0x33   8 a membership message (gossip/member-messages.ts)
 *
 * The stamp and node identify the requester's version of the key in READ, and the replica's version
 * in STALE and OLDER.
 *
 * In READ, the digest is an optional u64 of the requester's state. If it is present, the host
 * replies instead of the kernel. The elements are present only with the OBJECT flag, which requires
 * the PART_READS capability. They are encoded as a u32 count followed by that many (u32 length,
 * bytes) pairs. The digest and the reply then cover only those elements.
 */
import { RingletError } from "../base/errors.ts";
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { FRAME, FRAME_AT, FRAME_BYTES, FRAME_FLAG, FRAME_MASK } from "../base/layouts/frames.ts";
import { TAG } from "../base/layouts/records.ts";
import { setU32, u32At } from "../base/little-endian.ts";

export { FRAME, FRAME_BYTES, FRAME_FIRST_OF, FRAME_FLAG } from "../base/layouts/frames.ts";

/** Length of the digest that follows the key in a READ frame. */
const DIGEST_BYTES = 8;

/** A record or tombstone for one key. */
export interface WriteFrame {
  readonly database: number;
  /** FRAME_FLAG bits. */
  readonly flags: number;
  readonly stamp: bigint;
  /** The expiry as a 48-bit wall clock time in ms. 0 means no expiry. */
  readonly expiry: bigint;
  /** The node that issued the stamp. */
  readonly node: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface ReadFrame {
  readonly database: number;
  readonly flags: number;
  /**
   * The stamp and node of the requester's version. Both are 0 if the requester does not have the
   * key.
   */
  readonly stamp: bigint;
  readonly node: number;
  readonly key: Uint8Array;
  /** The 64-bit digest of the requester's state, if the frame has one. */
  readonly digest?: bigint | undefined;
  /**
   * The elements of an object to read, which the digest then covers. If omitted, the whole object
   * is read.
   */
  readonly elements?: readonly Uint8Array[] | undefined;
}

export interface BatchFrame {
  readonly database: number;
  readonly stamp: bigint;
  readonly node: number;
  /** Complete encoded WRITE frames. */
  readonly writes: readonly Uint8Array[];
}

export interface FloorFrame {
  readonly database: number;
  readonly stamp: bigint;
  readonly node: number;
}

/**
 * Returns the length of the frame that starts at `at`. Throws RingletError BAD_FRAME if it is shorter
 * than a header, so a loop that advances by it cannot stand still.
 */
export function frameLength(bytes: Uint8Array, at: number): number {
  const length = u32At(bytes, at);
  if (length >= FRAME_BYTES.header) return length;
  throw new RingletError("BAD_FRAME", `a frame has an invalid length of ${length} bytes`);
}

/** Decodes the header of the frame that starts at `at`. Unlike frameLength(), it checks nothing. */
export function frameHead(bytes: Uint8Array, at = 0) {
  return {
    length: u32At(bytes, at),
    type: bytes[at + FRAME_AT.type]!,
    flags: bytes[at + FRAME_AT.flags]! & FRAME_MASK.flags,
    database: frameDatabase(bytes, at),
    aux: bytes[at + FRAME_AT.aux]!,
  };
}

/** Returns the database of the frame that starts at `at`. */
export const frameDatabase = (bytes: Uint8Array, at = 0): number =>
  (bytes[at + FRAME_AT.flags]! & FRAME_MASK.database) | (bytes[at + FRAME_AT.highDatabase]! << 4);

/** Writes the flags and the database of the frame that starts at `at`. */
export function setFlagsAndDatabase(
  bytes: Uint8Array,
  at: number,
  flags: number,
  database: number,
): void {
  bytes[at + FRAME_AT.flags] = flags | (database & FRAME_MASK.database);
  bytes[at + FRAME_AT.highDatabase] = database >> 4;
}

/** Allocates a frame of `length` bytes and writes its header. */
export function newFrame(length: number, type: number, database = 0, flags = 0): Uint8Array {
  const frame = new Uint8Array(length);
  setU32(frame, 0, length);
  frame[FRAME_AT.type] = type;
  setFlagsAndDatabase(frame, 0, flags, database);
  return frame;
}

export function encodeWrite(write: WriteFrame): Uint8Array {
  const frame = encodeWriteHead(write, write.value.length);
  frame.set(write.value, FRAME_BYTES.key + write.key.length);
  return frame;
}

/** Encodes the part of a WRITE frame that precedes the value, followed by `spareBytes` zeros. */
export function encodeWriteHead(write: WriteFrame, spareBytes = 0): Uint8Array {
  const { database, flags, stamp, expiry, node, key, value } = write;
  const headBytes = FRAME_BYTES.key + key.length;
  const frame = newFrame(headBytes + spareBytes, FRAME.write, database, flags);
  setU32(frame, 0, headBytes + value.length);
  setKey(frame, stamp, (expiry << 16n) | BigInt(node), key);
  return frame;
}

/**
 * Decodes a WRITE or NEWER frame. The key and value are views of the frame. Throws RingletError
 * BAD_FRAME.
 */
export function decodeWrite(frame: Uint8Array): WriteFrame {
  const keyLength = keyLengthOf(frame, "WRITE");
  const { flags, database } = frameHead(frame);
  const data = view(frame);
  const valueAt = FRAME_BYTES.key + keyLength;
  if ((flags & FRAME_FLAG.tagged) !== 0 && frame.length - valueAt < TAG.bytes) {
    throw badFrame("WRITE", frame);
  }
  return {
    database,
    flags,
    stamp: data.getBigUint64(FRAME_AT.stamp, true),
    expiry: data.getBigUint64(FRAME_AT.expiryAndNode, true) >> 16n,
    node: data.getUint16(FRAME_AT.node, true),
    key: frame.subarray(FRAME_BYTES.key, valueAt),
    value: frame.subarray(valueAt),
  };
}

/**
 * Returns a view of the key of any frame that has the same key layout as WRITE. Throws RingletError
 * BAD_FRAME.
 */
export function frameKey(frame: Uint8Array): Uint8Array {
  return frame.subarray(FRAME_BYTES.key, FRAME_BYTES.key + keyLengthOf(frame, "WRITE"));
}

export function encodeRead(read: ReadFrame): Uint8Array {
  const { database, flags, stamp, node, key, digest, elements } = read;
  const keyEnd = FRAME_BYTES.key + key.length;
  const digestEnd = keyEnd + (digest === undefined ? 0 : DIGEST_BYTES);
  const list = elements && new FieldWriter().list(elements).done();
  const kind = list === undefined ? flags : flags | FRAME_FLAG.object;
  const frame = newFrame(digestEnd + (list?.length ?? 0), FRAME.read, database, kind);
  setKey(frame, stamp, BigInt(node), key);
  if (digest !== undefined) view(frame).setBigUint64(keyEnd, digest, true);
  if (list !== undefined) frame.set(list, digestEnd);
  return frame;
}

/**
 * Decodes a READ or OLDER frame. The key and elements are views of the frame. Throws RingletError
 * BAD_FRAME.
 */
export function decodeRead(frame: Uint8Array): ReadFrame {
  const keyEnd = FRAME_BYTES.key + keyLengthOf(frame, "READ");
  const { flags, database } = frameHead(frame);
  const data = view(frame);
  const hasDigest = frame.length >= keyEnd + DIGEST_BYTES;
  return {
    database,
    flags,
    stamp: data.getBigUint64(FRAME_AT.stamp, true),
    node: data.getUint16(FRAME_AT.node, true),
    key: frame.subarray(FRAME_BYTES.key, keyEnd),
    digest: hasDigest ? data.getBigUint64(keyEnd, true) : undefined,
    elements:
      hasDigest && (flags & FRAME_FLAG.object) !== 0
        ? readElements(frame, keyEnd + DIGEST_BYTES)
        : undefined,
  };
}

/** Returns true if the sender of a READ holds a counter, which it marks above its node number. */
export function isReadOfCounter(frame: Uint8Array): boolean {
  return view(frame).getBigUint64(FRAME_AT.expiryAndNode, true) >> 16n !== 0n;
}

function readElements(frame: Uint8Array, at: number): Uint8Array[] {
  try {
    const reader = new FieldReader(frame.subarray(at));
    const elements = reader.list();
    reader.end();
    return elements;
  } catch {
    throw badFrame("READ", frame);
  }
}

/**
 * Encodes an OLDER frame, which reports that the replica's version of a key is older than the
 * version in a READ.
 */
export function encodeOlder(held: Omit<ReadFrame, "digest" | "flags">): Uint8Array {
  const frame = encodeRead({ ...held, flags: 0, digest: undefined, elements: undefined });
  frame[FRAME_AT.type] = FRAME.older;
  return frame;
}

/**
 * Encodes a STALE frame, which rejects a WRITE frame because of the version that the replica holds.
 */
export function encodeStale(
  held: { readonly stamp: bigint; readonly node: number },
  write: Uint8Array,
): Uint8Array {
  const length = FRAME_BYTES.stale + write.length;
  const frame = newFrame(length, FRAME.stale, frameHead(write).database);
  setStamp(frame, held.stamp, BigInt(held.node));
  frame.set(write, FRAME_BYTES.stale);
  return frame;
}

export function encodeBatch({ database, stamp, node, writes }: BatchFrame): Uint8Array {
  const length = writes.reduce<number>((sum, write) => sum + write.length, FRAME_BYTES.batch);
  const frame = newFrame(length, FRAME.batch, database);
  setStamp(frame, stamp, BigInt(node));
  view(frame).setUint32(FRAME_AT.writeCount, writes.length, true);
  let at: number = FRAME_BYTES.batch;
  for (const write of writes) {
    frame.set(write, at);
    at += write.length;
  }
  return frame;
}

/** Returns the number of writes in the BATCH frame that starts at `at`, and 1 for any other frame. */
export const writesInFrame = (bytes: Uint8Array, at: number): number =>
  bytes[at + FRAME_AT.type] === FRAME.batch
    ? Math.max(1, u32At(bytes, at + FRAME_AT.writeCount))
    : 1;

/**
 * Decodes a BATCH frame. The WRITE frames are views of the batch. Throws RingletError BAD_FRAME.
 */
export function decodeBatch(frame: Uint8Array): BatchFrame {
  if (frame.length < FRAME_BYTES.batch) throw badFrame("BATCH", frame);
  const data = view(frame);
  const writes: Uint8Array[] = [];
  let at: number = FRAME_BYTES.batch;
  for (let count = data.getUint32(FRAME_AT.writeCount, true); count > 0; count--) {
    if (at + FRAME_BYTES.key > frame.length) throw badFrame("BATCH", frame);
    const { length, type } = frameHead(frame, at);
    if (type !== FRAME.write || length < FRAME_BYTES.key || at + length > frame.length) {
      throw badFrame("BATCH", frame);
    }
    const write = frame.subarray(at, at + length);
    keyLengthOf(write, "BATCH");
    writes.push(write);
    at += length;
  }
  if (at !== frame.length) throw badFrame("BATCH", frame);
  return {
    database: frameHead(frame).database,
    stamp: data.getBigUint64(FRAME_AT.stamp, true),
    node: data.getUint16(FRAME_AT.node, true),
    writes,
  };
}

export function encodeFloor({ database, stamp, node }: FloorFrame): Uint8Array {
  const frame = newFrame(FRAME_BYTES.floor, FRAME.floor, database);
  setStamp(frame, stamp, BigInt(node));
  return frame;
}

/** Decodes a FLOOR frame. Throws RingletError BAD_FRAME. */
export function decodeFloor(frame: Uint8Array): FloorFrame {
  if (frame.length !== FRAME_BYTES.floor) throw badFrame("FLOOR", frame);
  const data = view(frame);
  return {
    database: frameHead(frame).database,
    stamp: data.getBigUint64(FRAME_AT.stamp, true),
    node: data.getUint16(FRAME_AT.node, true),
  };
}

export function view(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function setStamp(frame: Uint8Array, stamp: bigint, second: bigint): void {
  const data = view(frame);
  data.setBigUint64(FRAME_AT.stamp, stamp, true);
  data.setBigUint64(FRAME_AT.expiryAndNode, second, true);
}

function setKey(frame: Uint8Array, stamp: bigint, second: bigint, key: Uint8Array): void {
  setStamp(frame, stamp, second);
  view(frame).setUint32(FRAME_AT.keyLength, key.length, true);
  frame.set(key, FRAME_BYTES.key);
}

function keyLengthOf(frame: Uint8Array, type: string): number {
  if (frame.length < FRAME_BYTES.key) throw badFrame(type, frame);
  const keyLength = u32At(frame, FRAME_AT.keyLength);
  if (keyLength > frame.length - FRAME_BYTES.key) throw badFrame(type, frame);
  return keyLength;
}

/** Returns the error for a frame that is truncated or has inconsistent lengths. */
export function badFrame(type: string, frame: Uint8Array): RingletError {
  return new RingletError(
    "BAD_FRAME",
    `a ${type} frame of ${frame.length} bytes is malformed; nothing of it was applied`,
  );
}
