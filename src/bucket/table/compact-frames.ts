/**
 * Removes the frames that a later frame makes redundant, because it deletes the key or has its
 * whole value. The changes of a large collection build on each other, and so remain.
 */

import { fnv1a } from "../../base/fnv1a.ts";
import { AUX, FRAME_AT } from "../../base/layouts/frames.ts";
import { u32At } from "../../base/little-endian.ts";
import { FRAME, FRAME_BYTES, FRAME_FLAG, frameDatabase, frameLength } from "../../link/frame.ts";

/** Bounds the time that keys with colliding hashes can take. Their frames simply remain. */
const MAX_PROBES = 8;
/** The type that marks a frame for removal. */
const REDUNDANT = 0;

/** Compacts frames in place, and returns their new length. */
export function compactFrames(frames: Uint8Array): number {
  const writes: number[] = [];
  for (let at = 0; at < frames.length; at += frameLength(frames, at)) {
    if (frames[at + FRAME_AT.type] === FRAME.write) writes.push(at);
  }
  if (writes.length < 2) return frames.length;
  // A hash table with the offset of each key's last whole frame, or -1.
  const lastWhole = new Int32Array(2 ** Math.ceil(Math.log2(writes.length * 2))).fill(-1);
  const mask = lastWhole.length - 1;
  for (const at of writes.reverse()) {
    const hash = hashOfKey(frames, at);
    for (let probe = 0; probe < MAX_PROBES; probe++) {
      const slot = (hash + probe) & mask;
      const later = lastWhole[slot]!;
      if (later === -1) {
        if (frames[at + FRAME_AT.aux] !== AUX.changed) lastWhole[slot] = at;
        break;
      }
      if (!hasSameKey(frames, at, later)) continue;
      if (overrides(frames, later, at)) frames[at + FRAME_AT.type] = REDUNDANT;
      break;
    }
  }
  return removeRedundant(frames);
}

function removeRedundant(frames: Uint8Array): number {
  let length = 0;
  let runFrom = 0;
  const keepRun = (to: number) => {
    if (to !== runFrom && length !== runFrom) frames.copyWithin(length, runFrom, to);
    length += to - runFrom;
  };
  for (let at = 0; at < frames.length;) {
    const next = at + frameLength(frames, at);
    if (frames[at + FRAME_AT.type] === REDUNDANT) {
      keepRun(at);
      runFrom = next;
    }
    at = next;
  }
  keepRun(frames.length);
  return length;
}

/**
 * Returns true if loading the frame at `later` undoes the frame at `earlier`. Frames are loaded by
 * stamp, and a deletion has the stamp of the value that it deletes.
 */
function overrides(frames: Uint8Array, later: number, earlier: number): boolean {
  const difference = (offset: number) =>
    u32At(frames, later + offset) - u32At(frames, earlier + offset);
  const order = difference(FRAME_AT.stamp + 4) || difference(FRAME_AT.stamp);
  const isDeletion = (frames[later + FRAME_AT.flags]! & FRAME_FLAG.tombstone) !== 0;
  return order > 0 || (order === 0 && isDeletion);
}

/** FNV-1a, with the upper bits mixed into the lower bits, which select the slot. */
function hashOfKey(frames: Uint8Array, at: number): number {
  const end = at + FRAME_BYTES.key + u32At(frames, at + FRAME_AT.keyLength);
  let hash = fnv1a(frames, at + FRAME_BYTES.key, end, frameDatabase(frames, at));
  hash = Math.imul(hash ^ (hash >>> 16), 0x9e3779b1);
  return hash ^ (hash >>> 15);
}

function hasSameKey(frames: Uint8Array, one: number, other: number): boolean {
  const length = u32At(frames, one + FRAME_AT.keyLength);
  if (length !== u32At(frames, other + FRAME_AT.keyLength)) return false;
  // Keys often share a prefix, so compare from the end.
  for (let i = FRAME_BYTES.key + length - 1; i >= FRAME_BYTES.key; i--) {
    if (frames[one + i] !== frames[other + i]) return false;
  }
  return frameDatabase(frames, one) === frameDatabase(frames, other);
}
