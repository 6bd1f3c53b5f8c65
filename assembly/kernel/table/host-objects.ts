// Objects of the host behind entries: what they take, and those that are gone and wait for the host
// to let go of them.

import { arenaFree } from "../records/arena";
import { FLAG_RELEASED, recordFlags, recordSetFlags, recordValue, recordValueLength } from "../records/record";

/** Bytes that the host objects of live entries take, as the host counts them. */
export let hostBytes: f64 = 0;

/**
 * Records of host objects that wait for the host: the first one; each links the next at offset 8,
 * the one before at 12.
 */
let releasedHead: u32 = 0;

export function hostObjectsInit(): void {
  hostBytes = 0;
  releasedHead = 0;
}

/** Has the record of an object whose entry is gone wait for the host. */
export function releaseObject(record: u32): void {
  hostBytes -= load<f64>(recordValue(record));
  recordSetFlags(record, recordFlags(record) | FLAG_RELEASED);
  store<u32>(record, releasedHead, 8);
  store<u32>(record, 0, 12);
  if (releasedHead != 0) store<u32>(releasedHead, record, 12);
  releasedHead = record;
}

/** Notes how many bytes the object of a live record takes now. */
export function entryObjectBytes(record: u32, bytes: f64): void {
  const counted = recordValue(record);
  hostBytes += bytes - load<f64>(counted);
  store<f64>(counted, bytes);
}

/** Whether handles wait for takeReleased(). */
// @ts-ignore: decorator
@inline
export function hasReleased(): bool {
  return releasedHead != 0;
}

/** Notes that compaction has moved a record that waits for the host to `record`. */
export function releasedMoved(record: u32): void {
  const next = load<u32>(record, 8);
  const before = load<u32>(record, 12);
  if (next != 0) store<u32>(next, record, 12);
  if (before != 0) store<u32>(before, record, 8);
  else releasedHead = record;
}

/** The handle of an object whose entry is gone, or -1; the host calls it until it answers -1. */
export function takeReleased(): i32 {
  const record = releasedHead;
  if (record == 0) return -1;
  releasedHead = load<u32>(record, 8);
  if (releasedHead != 0) store<u32>(releasedHead, 0, 12);
  const handle = <i32>recordValueLength(record);
  arenaFree(record);
  return handle;
}
