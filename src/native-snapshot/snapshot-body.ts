/**
 * Parses and validates the unencrypted content of a stream of Ringlet records:
 *
 *   0 "RINGLET", u8 version
 *   8 frames as in link/frame.ts: WRITE (a value, tombstone or object) and FLOOR
 *
 * In version 1, the only merge states are hashes without expiring fields, which every node can read.
 * A ring that has switched to all types sends version 3. Version 2 is a size list (fit-check.ts).
 * Versions 4 and 5 are versions 1 and 3 with marks (marks.ts), and with plain collections in parts.
 * Version 6 is version 4 with databases above 15, which earlier releases would mistake for lower ones.
 */

import { RingletError } from "../base/errors.ts";
import { sameBytes } from "../base/same-bytes.ts";
import {
  decodeFloor,
  decodeWrite,
  FRAME,
  FRAME_FLAG,
  frameHead,
  type WriteFrame,
} from "../link/frame.ts";
import { FrameSplitter } from "../link/frame-splitter.ts";
import { DATABASES, MAX_DATABASES } from "../store/kernel/kernel.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { hasElements } from "../store/replication/element-frames.ts";
import { decodeHashState } from "../store/replication/hash-state.ts";
import { stampFrom } from "../store/replication/stamp.ts";
import { readElements } from "./collection-elements.ts";
import { EntropyError } from "./entropy-error.ts";
import { decodeMark, isMark, type PartCheck, PartCount } from "./marks.ts";
import { checkState } from "./merge-states.ts";
import { beginningOf, type StreamBytes } from "./snapshot.ts";
import { TURN_BYTES } from "./turns.ts";
import { readingKey } from "./unreadable-key.ts";

/** The magic bytes at the start of a record stream. */
export const BODY_HEAD: Uint8Array = Uint8Array.of(...new TextEncoder().encode("RINGLET"), 1);
/** The magic bytes of a stream that can have any merge state. */
export const MERGE_STATES_HEAD: Uint8Array = Uint8Array.of(...BODY_HEAD.subarray(0, -1), 3);

/** The magic bytes of the same two kinds of streams with marks. */
export const MARKED_HEAD: Uint8Array = Uint8Array.of(...BODY_HEAD.subarray(0, -1), 4);
export const MARKED_STATES_HEAD: Uint8Array = Uint8Array.of(...BODY_HEAD.subarray(0, -1), 5);
/** The magic bytes of a stream with marks that can have databases above 15. */
export const HIGH_DATABASES_HEAD: Uint8Array = Uint8Array.of(...BODY_HEAD.subarray(0, -1), 6);

export const hasMarks = (head: Uint8Array): boolean =>
  [MARKED_HEAD, MARKED_STATES_HEAD, HIGH_DATABASES_HEAD].some((one) => sameBytes(head, one));

export const isRecordsHead = (head: Uint8Array): boolean =>
  sameBytes(head, BODY_HEAD) || sameBytes(head, MERGE_STATES_HEAD) || hasMarks(head);

/** Returns true if a stream comes from a ring that has switched to all types. */
export async function hasMergeStates(stream: StreamBytes): Promise<boolean> {
  const head = await beginningOf(stream);
  return sameBytes(head, MERGE_STATES_HEAD) || sameBytes(head, MARKED_STATES_HEAD);
}

/**
 * Yields the records of a stream in batches of about TURN_BYTES. An empty stream has no frames.
 * Throws EntropyError ENTROPY_NOT_A_SNAPSHOT, or ENTROPY_BAD_RECORD if the frame lengths are wrong
 * or a part of a value is missing.
 */
export const readFrames = (stream: StreamBytes): AsyncGenerator<readonly Uint8Array[]> =>
  framesOf(stream, false, new PartCount());

/** Like readFrames(), but also yields the marks, which are valid. */
export const readMarkedFrames = (
  stream: StreamBytes,
  parts: PartCheck = new PartCount(),
): AsyncGenerator<readonly Uint8Array[]> => framesOf(stream, true, parts);

async function* framesOf(
  stream: StreamBytes,
  withMarks: boolean,
  parts: PartCheck,
): AsyncGenerator<readonly Uint8Array[]> {
  if (stream.size === 0) return;
  const head = new Uint8Array(BODY_HEAD.length);
  let held = 0;
  let frameBytes = 0;
  let frames: Uint8Array[] = [];
  let pageBytes = 0;
  // Limit frames to the stream's size, so that a false length cannot allocate more memory than
  // that.
  const splitter = new FrameSplitter(stream.size);
  let isMarked = false;
  const take = (frame: Uint8Array) => {
    const isRecord = !isMarked || !isMark(frame);
    if (!isRecord) parts.take(decodeMark(frame));
    else if (isMarked) parts.countFrame(frame);
    if (isRecord || withMarks) frames.push(frame);
    frameBytes += frame.length;
    return true;
  };
  for await (const { buffer, byteOffset, length } of stream.pieces()) {
    // A piece can be a Buffer of Node.js, whose views take longer to create.
    const piece = new Uint8Array(buffer, byteOffset, length);
    for (let at = 0; at < piece.length;) {
      let part = piece.subarray(at, at + TURN_BYTES);
      at += part.length;
      pageBytes += part.length;
      if (held < head.length) {
        const toHead = part.subarray(0, head.length - held);
        head.set(toHead, held);
        held += toHead.length;
        part = part.subarray(toHead.length);
        if (held === head.length) checkHead(head);
        isMarked = hasMarks(head);
      }
      checkingRecords(() => splitter.push(part, take));
      if (pageBytes < TURN_BYTES) continue;
      yield frames;
      frames = [];
      pageBytes = 0;
    }
  }
  if (held < head.length) checkHead(head);
  yield frames;
  if (frameBytes !== stream.size - BODY_HEAD.length) throw badRecord("the last one is cut off");
  checkingRecords(() => parts.end());
}

/** Runs `read`, and wraps a RingletError in ENTROPY_BAD_RECORD. */
export function checkingRecords<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw asBadRecord(error);
  }
}

function checkHead(head: Uint8Array): void {
  if (isRecordsHead(head)) return;
  throw new EntropyError(
    "ENTROPY_NOT_A_SNAPSHOT",
    "the stream is not a snapshot of a Ringlet node; nothing of it was applied: send it from a Ringlet node",
  );
}

/**
 * Throws EntropyError ENTROPY_BAD_RECORD if a frame is not a valid record. `anyState` is the result
 * of hasMergeStates() for its stream.
 */
export function checkRecord(frame: Uint8Array, anyState = false): void {
  try {
    readRecord(frame, anyState);
  } catch (error) {
    throw asBadRecord(error);
  }
}

/** Like checkRecord(), but throws UnreadableKey if the key is known, and otherwise RingletError. */
export function readRecord(frame: Uint8Array, anyState: boolean): void {
  const { type, database } = frameHead(frame);
  if (database >= (anyState ? DATABASES : MAX_DATABASES))
    throw new RingletError("BAD_FRAME", `it has the database ${database}`);
  switch (type) {
    case FRAME.floor:
      decodeFloor(frame);
      return;
    case FRAME.write: {
      const write = decodeWrite(frame);
      readingKey(write, () => checkValue(frame, write, anyState));
      return;
    }
    default:
      throw new RingletError("BAD_FRAME", "it is neither a record nor a floor");
  }
}

function checkValue(frame: Uint8Array, write: WriteFrame, anyState: boolean): void {
  const { flags, stamp, node, expiry, value } = write;
  // The contents of a Redis stream are validated by the kernel when it applies the record.
  if (hasElements(frame)) {
    if (value[0] !== KIND.stream) readElements(frame, write);
  } else if ((flags & FRAME_FLAG.object) !== 0) {
    if (anyState) checkState(value);
    else decodeHashState(value, stampFrom(stamp, node), Number(expiry));
  }
}

export function badRecord(reason: string, cause?: unknown): EntropyError {
  return new EntropyError(
    "ENTROPY_BAD_RECORD",
    `a record of the snapshot is malformed: ${reason}; nothing of the stream was applied`,
    { cause },
  );
}

/** Wraps a RingletError in ENTROPY_BAD_RECORD, and returns any other error unchanged. */
export const asBadRecord = (error: unknown): unknown =>
  error instanceof RingletError ? badRecord(error.message, error) : error;
