/**
 * The messages with which two replicas reconcile one key (REQUEST_KIND.reconcile). Requests and
 * answers have the same layout, in little-endian. Fields that a step does not use are 0.
 *
 *    0 u8 step   1 u8 database   2 u8 flags   3 u8 0   4 u32 length of the key   8 u32 size
 *   12 u32 first   16 u32 end   20 u32 number of words   24 u64 version   32 u64 stamp
 *   40 u64 horizon   48 u64 oldest   56 words, key, payload
 */
import { RingletError } from "../../base/errors.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";

export const STEP = {
  /** Exchanges versions, and whole states if they are small or else only their headers. */
  open: 1,
  /** Asks for the symbols from `first` to `end` of a sketch with `size` symbols. */
  sketch: 2,
  /** Says which elements are wanted, and exchanges the first pages. */
  select: 3,
  /** Exchanges the next pages. */
  page: 4,
  /** Sends a page to a replica that has sent all of its own. */
  push: 5,
} as const;

export interface KeyMessage {
  readonly step: number;
  readonly database: number;
  /** Empty in answers. */
  readonly key: Uint8Array;
  /** The payload has all of the sender's frames, or the last of them. */
  readonly isComplete: boolean;
  /** In "select": all elements are wanted, not only those in `words`. */
  readonly wantsAll: boolean;
  /** In an answer: the frames of the request have changed the key. */
  readonly hasChanged: boolean;
  /** In an answer: the replica had no memory for the frames of the request. */
  readonly isFull: boolean;
  /** In the answer to "open": several requests for pages may be in flight. */
  readonly overlapsPages: boolean;
  /** In an answer: the number of elements and tombstones. In a request for a page: its size limit. */
  readonly size: number;
  readonly first: number;
  readonly end: number;
  /** The sender's version of the key, including its tombstones. */
  readonly version: bigint;
  /** The newest stamp of the elements that are compared. */
  readonly stamp: bigint;
  /** Tombstones up to this stamp are not compared, because one side may have freed them. */
  readonly horizon: bigint;
  /** With `hasChanged`: the oldest stamp that was new. */
  readonly oldest: bigint;
  /** The words of the wanted elements, ascending. */
  readonly words: BigUint64Array;
  /** Frames, or the symbols of a sketch. */
  readonly payload: Uint8Array;
}

const HEADER_BYTES = 56;
const FLAG = { isComplete: 1, wantsAll: 2, hasChanged: 4, isFull: 8, overlapsPages: 16 } as const;
const NOTHING = new Uint8Array(0);

export function encodeKeyMessage(message: Partial<KeyMessage>): Uint8Array {
  const { key = NOTHING, payload = NOTHING, words = new BigUint64Array(0) } = message;
  const keyAt = HEADER_BYTES + words.byteLength;
  const bytes = new Uint8Array(keyAt + key.length + payload.length);
  const data = new DataView(bytes.buffer);
  const flags =
    (message.isComplete ? FLAG.isComplete : 0) |
    (message.wantsAll ? FLAG.wantsAll : 0) |
    (message.hasChanged ? FLAG.hasChanged : 0) |
    (message.isFull ? FLAG.isFull : 0) |
    (message.overlapsPages ? FLAG.overlapsPages : 0);
  bytes.set([message.step ?? 0, message.database ?? 0, flags]);
  for (const [i, word] of [key.length, message.size, message.first, message.end].entries()) {
    data.setUint32(4 + 4 * i, word ?? 0, true);
  }
  data.setUint32(20, words.length, true);
  const { version, stamp, horizon, oldest } = message;
  for (const [i, word] of [version, stamp, horizon, oldest].entries()) {
    data.setBigUint64(24 + 8 * i, word ?? 0n, true);
  }
  bytes.set(new Uint8Array(words.buffer, words.byteOffset, words.byteLength), HEADER_BYTES);
  bytes.set(key, keyAt);
  bytes.set(payload, keyAt + key.length);
  return bytes;
}

/** Decodes a request or an answer. Throws RingletError BAD_REQUEST. */
export function decodeKeyMessage(bytes: Uint8Array): KeyMessage {
  if (bytes.length < HEADER_BYTES || bytes[1]! >= DATABASES) throw malformedKeyMessage();
  const data = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const keyAt = HEADER_BYTES + 8 * data.getUint32(20, true);
  const payloadAt = keyAt + data.getUint32(4, true);
  if (payloadAt > bytes.length) throw malformedKeyMessage();
  const flags = bytes[2]!;
  return {
    step: bytes[0]!,
    database: bytes[1]!,
    isComplete: (flags & FLAG.isComplete) !== 0,
    wantsAll: (flags & FLAG.wantsAll) !== 0,
    hasChanged: (flags & FLAG.hasChanged) !== 0,
    isFull: (flags & FLAG.isFull) !== 0,
    overlapsPages: (flags & FLAG.overlapsPages) !== 0,
    size: data.getUint32(8, true),
    first: data.getUint32(12, true),
    end: data.getUint32(16, true),
    version: data.getBigUint64(24, true),
    stamp: data.getBigUint64(32, true),
    horizon: data.getBigUint64(40, true),
    oldest: data.getBigUint64(48, true),
    words: new BigUint64Array(new Uint8Array(bytes.subarray(HEADER_BYTES, keyAt)).buffer),
    key: bytes.subarray(keyAt, payloadAt),
    payload: bytes.subarray(payloadAt),
  };
}

export function malformedKeyMessage(): RingletError {
  return new RingletError("BAD_REQUEST", "a message to reconcile a key is malformed");
}
