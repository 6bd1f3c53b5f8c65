// Hints: WRITE frames for members that take no requests now, as they would have got them. They are
// gathered here, for all links together; the host takes them once a turn and keeps them until the
// member is back. What finds no room here is only noted (linkMissed()).
//
//   a hint   0 u32 link   4 u32 number of the key's interval (route.ts)   8 the frame

import { takePagesForHost } from "../../table/room";
import { incrementCounter, UNSENT_RECORDS } from "../counters";
import { FRAME_TOMBSTONE, FRAME_WRITE } from "./frames";
import { linkLacks, linkMissed, linkNumber, linksReady } from "./links";
import { writeBytes } from "./record-frames";
import { putRecord } from "./outbox";
import { routeInterval } from "../coordinate/route";

/** Bytes of hints between two flushes. */
const HINT_AREA_BYTES: u32 = 512 * 1024;
const HINT_HEADER_BYTES: u32 = 8;

/** 0: the host keeps no hints. */
let area: u32 = 0;
let used: u32 = 0;

export function hintsInit(): void {
  area = 0;
  used = 0;
}

/** Gathers hints from now on; false without memory. */
export function hintsKeep(): bool {
  if (area == 0 && linksReady()) area = takePagesForHost(HINT_AREA_BYTES >> 16);
  return area != 0;
}

/** Whether hints are kept. */
// @ts-ignore: decorator
@inline
export function keepsHints(): bool {
  return area != 0;
}

/** Where hints lie, and how many bytes of them. */
export function hintsAddress(): u32 {
  return area;
}
export function hintsLength(): u32 {
  return used;
}

/** The host has taken all that there was. */
export function hintsTaken(): void {
  used = 0;
}

/**
 * Whether `links` hints of a command whose frames take `bytes` must wait until the host has taken
 * what is here.
 */
export function hintsWait(links: u32, bytes: u32): bool {
  // The header of a hint is less than a third of the shortest frame.
  return used != 0 && <u64>used + <u64>links * (bytes + bytes / 3) > HINT_AREA_BYTES;
}

/**
 * Keeps a record for the member of a link, by its address; `flags`: FRAME_ flags; `interval` that
 * of its key.
 */
export function hintWrite(
  at: u32,
  interval: u32,
  database: u32,
  flags: u32,
  stamp: u64,
  expiryAndNode: u64,
  key: u32,
  keyLength: u32,
  value: u32,
  length: u32,
): void {
  // What the coordinator of a DEL saw is of no use later.
  const valueLength = flags & FRAME_TOMBSTONE ? 0 : length;
  const bytes = writeBytes(keyLength, valueLength);
  if (area == 0 || <u64>used + HINT_HEADER_BYTES + bytes > HINT_AREA_BYTES) {
    linkMissed(at, stamp);
    return;
  }
  const hint = area + used;
  store<u32>(hint, linkNumber(at));
  store<u32>(hint, interval, 4);
  putRecord(hint + HINT_HEADER_BYTES, bytes, FRAME_WRITE, flags | database, stamp, expiryAndNode, key, keyLength, value, valueLength);
  used += HINT_HEADER_BYTES + bytes;
  incrementCounter(UNSENT_RECORDS, 1);
}

/** Keeps a record for a member if it is one that takes no requests now: see linkLacks(). */
export function hintFor(
  link: u32,
  database: u32,
  flags: u32,
  stamp: u64,
  expiryAndNode: u64,
  key: u32,
  keyLength: u32,
  value: u32,
  length: u32,
): void {
  const at = linkLacks(link, area != 0);
  if (at == 0) return;
  const interval = area == 0 ? 0 : routeInterval(key, keyLength);
  hintWrite(at, interval, database, flags, stamp, expiryAndNode, key, keyLength, value, length);
}
