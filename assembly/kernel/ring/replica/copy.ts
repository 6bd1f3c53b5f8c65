// Range copy: a walk through a database that writes records as WRITE frames, for a node that
// catches up. It goes in the order of hashes, so its cursor stays right whatever is written in
// between: every key that is there all the time is written once.

import {
  FLAG_OBJECT,
  isMerged,
  recordFlags,
  recordHash,
  recordKey,
  recordKeyLength,
  recordNode,
  recordStamp,
} from "../../records/record";
import { putWhole, wholeBytes } from "../../disk/elements";
import { RING } from "../../features";
import { elementOf, hasWord } from "../../table/digests";
import { PAGE_BYTES } from "../../memory/pages";
import { NOTED_HASHES, tableWalk, touchRecords, walkArea, walkCount, walkLeaves } from "../../table/table-walk";
import { frameBytes, putWrite } from "../links/record-frames";
import { ringOn, routeMembers, setLocal, setLocals, setTakers } from "../coordinate/route";

/** For any node: see copyOnlyBy(). */
const ANY_NODE: u32 = 0x10000;

/** Records of a step of the walk. */
let noted: u32 = 0;
/** The elements that are wanted, u64 in ascending order, and how many; 0: all. */
let wanted: u32 = 0;
let wantedCount: u32 = 0;
/** The node whose stamps are wanted. */
let writer: u32 = ANY_NODE;
/** Only what the asking peer takes beside the replicas is wanted. */
let isMoving: bool = false;
/** Steps of 16 home slots that one call takes at most: about the records of a segment. */
const MAX_STEPS: u32 = 512;
/** For any peer: see copyWalk(). */
export const ANY_LINK: u32 = 0xffff;

export function copyInit(): void {
  wanted = 0;
  writer = ANY_NODE;
  isMoving = false;
}

/** Has copyWalk() write only what its peer takes beside the replicas, until it is called with 0. */
export function copyMoving(only: u32): void {
  isMoving = only != 0;
}

/**
 * Has copyWalk() write only records with stamps of one node, until it is called with ANY_NODE.
 * Objects of the host come all the same: the stamp is that of one field.
 */
export function copyOnlyBy(node: u32): void {
  writer = node;
}

/**
 * Has copyWalk() write only records with one of `count` elements (digests.ts) at `elements`, u64 in
 * ascending order, that are in the leaves at `leaves` (see walkLeaves()), until it is called with
 * zeros.
 */
export function copyChoose(leaves: u32, bits: u32, elements: u32, count: u32): void {
  walkLeaves(leaves, bits);
  wanted = elements;
  wantedCount = count;
}

/** Whether collections of a node that is alone are written with all their elements. */
let isWhole: bool = false;

/** Has them be written so until it is called with 0; else the host puts them in. */
export function copyCollections(whole: u32): void {
  isWhole = whole != 0;
}

function bytesOf(record: u32, room: u32): u32 {
  if (RING || !isWhole || !(recordFlags(record) & FLAG_OBJECT)) return frameBytes(record, room);
  const bytes = wholeBytes(record);
  return bytes > room ? frameBytes(record, room) : bytes;
}

function put(at: u32, record: u32, bytes: u32, database: u32): void {
  const isObject = !RING && (recordFlags(record) & FLAG_OBJECT) != 0;
  if (isObject && bytes != frameBytes(record, 0)) putWhole(at, bytes, record);
  else putWrite(at, record, bytes, database);
}

let copied: u32 = 0;
let needed: u32 = 0;

/** Bytes that the last copyWalk() wrote. */
export function copiedBytes(): u32 {
  return copied;
}

/**
 * Not 0: the last copyWalk() wrote nothing because what comes next takes so many bytes: it must be
 * called with more room.
 */
export function copyNeeds(): u32 {
  return needed;
}

/**
 * Writes records and tombstones of a database with a stamp of at least `minStamp` and at most
 * `maxStamp`, from `cursor` on, as WRITE frames to `out`, objects of the host with later ones too,
 * since they may have older elements; until `room` bytes are used or a bounded number of slots was
 * passed. `link`: only those that this peer in the own datacenter is a replica of; 0xffff: all. Of
 * an object of the host, and of a record that would take more than all of `room`, the frame has no
 * value and `aux` 1: the host puts its own in the place. Returns the cursor to go on from, 0 at the
 * end unless copyNeeds() is not 0; the first is 0.
 */
export function copyWalk(
  database: u32,
  cursor: u32,
  minStamp: u64,
  maxStamp: u64,
  link: u32,
  out: u32,
  room: u32,
): u32 {
  const filtered = RING && link != ANY_LINK && ringOn;
  copied = 0;
  needed = 0;
  noted = walkArea();
  if (noted == 0) {
    needed = PAGE_BYTES;
    return cursor;
  }
  let at = cursor;
  for (let step: u32 = 0; step < MAX_STEPS; step++) {
    const next = tableWalk(database, at, noted);
    touchRecords(noted, walkCount, 4);
    const count = chosen(walkCount, at, minStamp, maxStamp, filtered ? link : ANY_LINK);
    for (let left = count; left != 0; ) {
      // Keys of one hash go together: the cursor cannot stop between them.
      const hash = smallest(count, at);
      const bytes = groupBytes(count, hash, room);
      if (bytes > room - copied) {
        if (copied == 0) needed = bytes;
        return hash;
      }
      left -= putGroup(count, hash, out, room, database);
      at = hash + 1;
    }
    at = next;
    if (at == 0) break;
  }
  return at;
}

// @ts-ignore: decorator
@inline
function notedHash(i: u32): u32 {
  const at = noted + (i << 2);
  return RING ? recordHash(load<u32>(at)) : load<u32>(at, NOTED_HASHES);
}

/** Keeps those of the records noted that are asked for; how many. */
function chosen(count: u32, hash: u32, minStamp: u64, maxStamp: u64, link: u32): u32 {
  let kept: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const record = load<u32>(noted + (i << 2));
    if (notedHash(i) < hash || recordStamp(record) < minStamp) continue;
    if (!(recordFlags(record) & FLAG_OBJECT) && !isMerged(record)) {
      if (recordStamp(record) > maxStamp) continue;
      if (writer != ANY_NODE && recordNode(record) != writer) continue;
    }
    if (RING && link != ANY_LINK && !isReplica(link, record)) continue;
    if (RING && wanted != 0 && !hasWord(wanted, wantedCount, elementOf(record), isMerged(record))) continue;
    if (!RING) store<u32>(noted + (kept << 2), notedHash(i), NOTED_HASHES);
    store<u32>(noted + (kept << 2), record);
    kept++;
  }
  return kept;
}

/** The smallest hash, from `hash` on, of the records noted. */
function smallest(count: u32, hash: u32): u32 {
  let best: u32 = 0xffffffff;
  for (let i: u32 = 0; i < count; i++) {
    const other = notedHash(i);
    if (other >= hash && other < best) best = other;
  }
  return best;
}

/** Bytes of the frames of all records noted that have this hash. */
function groupBytes(count: u32, hash: u32, room: u32): u32 {
  let bytes: u64 = 0;
  for (let i: u32 = 0; i < count; i++) {
    if (notedHash(i) == hash) bytes += bytesOf(load<u32>(noted + (i << 2)), room);
  }
  return bytes > 0xffffffff ? 0xffffffff : <u32>bytes;
}

/** Writes them; how many. */
function putGroup(count: u32, hash: u32, out: u32, room: u32, database: u32): u32 {
  let written: u32 = 0;
  for (let i: u32 = 0; i < count; i++) {
    const record = load<u32>(noted + (i << 2));
    if (notedHash(i) != hash) continue;
    const bytes = bytesOf(record, room);
    put(out + copied, record, bytes, database);
    copied += bytes;
    written++;
  }
  return written;
}

function isReplica(link: u32, record: u32): bool {
  const set = routeMembers(recordKey(record), recordKeyLength(record));
  const takers = setTakers(set);
  for (let i = isMoving ? setLocals(set) : 0; i < takers; i++) {
    if (setLocal(set, i) == link) return true;
  }
  return false;
}
