// The BATCH frames in which an executor replicates what it has written after a look. The 48 bits
// above the node number, which are 0 in other BATCH frames, hold the executor's ballot. The writes
// may have different stamps, and the stamp in the header is not later than any of them.

import { type BufferPool, MIN_POOLED_BYTES } from "../../base/buffer-pool.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import { setU32 } from "../../base/little-endian.ts";
import { concat } from "../../codec/concat.ts";
import { FRAME, FRAME_BYTES, FRAME_FLAG, frameLength, newFrame, view } from "../../link/frame.ts";
import { MAX_BATCH_BYTES } from "./replication-frames.ts";

/** The ballot of a batch that needs no claim: at DC_ONE, or in another datacenter. */
export const NO_BALLOT = 1;

const BALLOT_AT = 18;
const SLICE_AT = 7;

/** Says whether a BATCH is one of several that change a single key. */
export const SLICE = { none: 0, more: 1, last: 2 } as const;

export const sliceOf = (batch: Uint8Array): number => batch[SLICE_AT]!;

export interface ExecutedHeader {
  /** A stamp that is not later than any of the writes. */
  readonly since: bigint;
  readonly node: number;
  readonly ballot: number;
  /** True if the receiver must pass the frames on to the other replicas in its datacenter. */
  readonly spread: boolean;
  /** The maximum total size of the records in a BATCH. Defaults to MAX_BATCH_BYTES. */
  readonly maxBytes?: number;
  /** One of SLICE. */
  readonly slice?: number;
  /** Lends the buffers of long frames, which are then valid only until the next await. */
  readonly buffers?: BufferPool | undefined;
}

/**
 * Packs changes for sending, each of which has consecutive FLOOR and WRITE frames. A change is cut
 * only if it does not fit into a BATCH by itself.
 */
export function executedFrames(
  changes: readonly Uint8Array[],
  header: ExecutedHeader,
): Uint8Array[] {
  const { maxBytes = MAX_BATCH_BYTES } = header;
  const packed: Uint8Array[] = [];
  for (let start = 0, end = 0; start < changes.length; start = end) {
    let bytes = changes[end++]!.length;
    while (end < changes.length && bytes + changes[end]!.length <= maxBytes) {
      bytes += changes[end++]!.length;
    }
    const frames = end - start === 1 ? changes[start]! : concat(changes.slice(start, end));
    packed.push(...pack(frames, header, maxBytes));
  }
  return packed;
}

/** Packs consecutive frames. A FLOOR frame is sent by itself. */
function pack(frames: Uint8Array, header: ExecutedHeader, maxBytes: number): Uint8Array[] {
  const packed: Uint8Array[] = [];
  for (let start = 0; start < frames.length;) {
    let end = start + frameLength(frames, start);
    let count = 1;
    const isFloor = frames[start + FRAME_AT.type] === FRAME.floor;
    while (!isFloor && end < frames.length && frames[end + FRAME_AT.type] === FRAME.write) {
      const next = end + frameLength(frames, end);
      if (next - start > maxBytes) break;
      end = next;
      count++;
    }
    const frame = isFloor
      ? frames.slice(start, end)
      : batchOf(frames.subarray(start, end), count, header);
    if (header.spread) frame[FRAME_AT.flags]! |= FRAME_FLAG.spread;
    packed.push(frame);
    start = end;
  }
  return packed;
}

function batchOf(writes: Uint8Array, count: number, header: ExecutedHeader): Uint8Array {
  const length = FRAME_BYTES.batch + writes.length;
  const pool = length < MIN_POOLED_BYTES ? undefined : header.buffers;
  const frame = pool === undefined ? newFrame(length, FRAME.batch) : borrowedBatch(length, pool);
  const data = view(frame);
  frame[SLICE_AT] = header.slice ?? SLICE.none;
  data.setBigUint64(FRAME_AT.stamp, header.since, true);
  data.setUint16(FRAME_AT.node, header.node, true);
  data.setUint16(BALLOT_AT, header.ballot % 0x1_0000, true);
  data.setUint32(BALLOT_AT + 2, Math.floor(header.ballot / 0x1_0000), true);
  data.setUint32(FRAME_AT.writeCount, count, true);
  frame.set(writes, FRAME_BYTES.batch);
  return frame;
}

function borrowedBatch(length: number, pool: BufferPool): Uint8Array {
  const frame = pool.take(length).subarray(0, length);
  pool.giveSoon(frame);
  frame.set(newFrame(FRAME_BYTES.batch, FRAME.batch));
  setU32(frame, 0, length);
  return frame;
}

/** Returns the ballot of a BATCH frame, or 0 if the frame was not made by executedFrames(). */
export function ballotOf(batch: Uint8Array): number {
  const data = view(batch);
  return data.getUint32(BALLOT_AT + 2, true) * 0x1_0000 + data.getUint16(BALLOT_AT, true);
}
