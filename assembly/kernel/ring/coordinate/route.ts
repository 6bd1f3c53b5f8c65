// Finds the replicas of a key in the routing tables, which the host writes
// (src/cluster/placement/tables.ts). Offsets are from the start of the tables, and all integers are
// little-endian.
//
//   header     0 u32 hash kind (codec/token.ts)   4 u32 opening byte of hash tags
//              8 u32 closing byte (0: no tags)   12 u32 intervals   16 u32 sets
//             20 u32 offset of the intervals   24 u32 offset of the sets   28 u32 groups
//   interval   0 u64 high and 8 u64 low half of its last position   16 u32 number of its set
//             20 u32 group << 10 | index of the group's first executor
//   set        0 u8 SELF_ flags; the upper 4 bits count the links to additional owners
//              1 u8 replicas in this datacenter   2 u8 local links   3 u8 remote links
//              4 u8 position of this node in the fixed order (255: none)
//              5 u8 local link to read from first   6 u16 range (0xffff: none)
//              8 u16 × 28 links: the other local replicas in the fixed order, the additional
//                owners, and then one for each other datacenter (0xffff: none)
//
// An interval takes 24 bytes and a set 64. The intervals ascend. A key belongs to the first
// interval whose last position is at or after the key's position, wrapping around to the first.
//
// While a range moves, its future or former replicas receive its writes as additional owners
// ("beside" the replicas). Each adds one to the acknowledgements that a write needs, so the write
// reaches a quorum of the current replicas and of the new ones, whichever members fail to answer.

import { INTERVAL_AT, RANGE, REPLICA_SET_AT, ROUTING_AT, ROUTING_BYTES, ROUTING_SHIFT, SELF_ROLE } from "../../../generated/routing";
import { crc16 } from "../../../codec/hash/crc16";
import { hashToken, hashWord, HASH_MURMUR3, HASH_MURMUR3_X64_64 } from "../../../codec/token";
import { sameBytes } from "../../memory/bytes";
import { freePages } from "../../memory/pages";

const HASH_KIND: u32 = ROUTING_AT.hashKind;
const TAG_OPEN: u32 = ROUTING_AT.tagOpen;
const TAG_CLOSE: u32 = ROUTING_AT.tagClose;
const INTERVALS: u32 = ROUTING_AT.intervalCount;
const SETS: u32 = ROUTING_AT.setCount;
const INTERVALS_OFFSET: u32 = ROUTING_AT.intervalsOffset;
const SETS_OFFSET: u32 = ROUTING_AT.setsOffset;
const GROUPS: u32 = ROUTING_AT.groupCount;
const INTERVAL_EXECUTION: u32 = INTERVAL_AT.execution;
const GROUP_SHIFT: u32 = ROUTING_SHIFT.group;
const INTERVAL_BYTES: u32 = ROUTING_BYTES.interval;
const SET_BYTES: u32 = ROUTING_BYTES.set;
const SET_RANGE: u32 = REPLICA_SET_AT.range;
const SET_LINKS: u32 = REPLICA_SET_AT.links;
const SELF_IS_REPLICA: u32 = SELF_ROLE.replica;
/** This node is an additional owner. */
const SELF_IS_BESIDE: u32 = SELF_ROLE.beside;
/**
 * This node is not a replica but has all the data. It answers reads from members that still, or
 * already, take it for a replica.
 */
const SELF_ANSWERS: u32 = SELF_ROLE.answers;
const BESIDE_SHIFT: u32 = ROUTING_SHIFT.beside;

/** The range of a key that this node is not a replica of. */
export const NO_RANGE: u32 = RANGE.none;

/** True once tables are installed, which makes this node a member of a ring. */
export let ringOn: bool = false;
/** True if this node is a replica of every key. */
export let selfInAllSets: bool = false;
/** True if this node is the sole replica of some keys. See setIsSole(). */
export let hasSoleSet: bool = false;
/**
 * True if this node accepts writes of any key. Other members may learn of a membership change
 * first.
 */
let takesAll: bool = false;

/** Sets whether this node accepts writes of any key, or only of the keys that it owns. */
export function ringTakeAll(all: u32): void {
  takesAll = all != 0;
}

let tables: u32 = 0;
let tablePages: u32 = 0;
let sets: u32 = 0;
/**
 * `sameMembers` is true if all keys have the same replicas, and `onlySet` if their order is the
 * same too.
 */
let sameMembers: bool = false;
let onlySet: bool = false;
/** True if all keys are in range 0. */
let onlyRange: bool = true;

const token: usize = memory.data(24, 8);

/** Forgets the tables. Their pages must have been freed by pagesInit(). */
export function routeInit(): void {
  ringOn = false;
  takesAll = false;
  selfInAllSets = false;
  hasSoleSet = false;
  onlyRange = true;
  tables = 0;
  tablePages = 0;
}

/**
 * Installs the tables at `address`, and frees the previous tables if they are elsewhere. `pages` is
 * the size of the new tables, or 0 if it is unchanged.
 */
export function routeInstall(address: u32, pages: u32): void {
  if (tables != 0 && tables != address) freePages(tables, tablePages);
  tables = address;
  if (pages != 0) tablePages = pages;
  sets = address + load<u32>(address, SETS_OFFSET);
  const count = load<u32>(address, SETS);
  onlySet = count == 1;
  sameMembers = true;
  selfInAllSets = true;
  hasSoleSet = false;
  onlyRange = true;
  for (let i: u32 = 0; i < count; i++) {
    const set = sets + i * SET_BYTES;
    if (setRange(set) != 0) onlyRange = false;
    if (!setHasSelf(set)) selfInAllSets = false;
    if (setIsSole(set)) hasSoleSet = true;
    if (!haveSameMembers(sets, set)) sameMembers = false;
  }
  ringOn = true;
}

/** Returns true if this node is a replica of a set. */
// @ts-ignore: decorator
@inline
export function setHasSelf(set: u32): bool {
  return (load<u8>(set) & SELF_IS_REPLICA) != 0;
}
/** Returns true if this node is a set's only replica in any datacenter, and no range is moving. */
// @ts-ignore: decorator
@inline
export function setIsSole(set: u32): bool {
  return load<u32>(set) == (SELF_IS_REPLICA | (1 << 8));
}
/**
 * Returns true if this node accepts the writes of a set, as a replica or as an additional owner.
 */
export function setTakesHere(set: u32): bool {
  return takesAll || (load<u8>(set) & (SELF_IS_REPLICA | SELF_IS_BESIDE)) != 0;
}
/** Returns true if this node answers other members' reads for a set. */
// @ts-ignore: decorator
@inline
export function setAnswersHere(set: u32): bool {
  return (load<u8>(set) & (SELF_IS_REPLICA | SELF_ANSWERS)) != 0;
}
/** Returns the number of links to additional owners. */
// @ts-ignore: decorator
@inline
export function setBeside(set: u32): u32 {
  return load<u8>(set) >> BESIDE_SHIFT;
}
/** Returns true if this node is an additional owner. */
// @ts-ignore: decorator
@inline
export function setSelfBeside(set: u32): bool {
  return (load<u8>(set) & SELF_IS_BESIDE) != 0;
}
/** Returns the number of additional owners, including this node if it is one. */
// @ts-ignore: decorator
@inline
export function setAllBeside(set: u32): u32 {
  const flags = <u32>load<u8>(set);
  return (flags >> BESIDE_SHIFT) + (flags & SELF_IS_BESIDE ? 1 : 0);
}
/** Returns true if a set's range is moving, so that it has additional owners. */
// @ts-ignore: decorator
@inline
export function setMoves(set: u32): bool {
  return (load<u8>(set) & ~SELF_IS_REPLICA) != 0;
}
/**
 * Returns the number of links in this datacenter that receive writes. setLocal() lists the
 * additional owners after the replicas.
 */
// @ts-ignore: decorator
@inline
export function setTakers(set: u32): u32 {
  return setLocals(set) + setBeside(set);
}
/**
 * Returns the number of configured replicas in this datacenter, including this node if it is one.
 */
// @ts-ignore: decorator
@inline
export function setReplicas(set: u32): u32 {
  return load<u8>(set, REPLICA_SET_AT.replicas);
}
/** Returns the number of links to the other replicas in this datacenter. */
// @ts-ignore: decorator
@inline
export function setLocals(set: u32): u32 {
  return load<u8>(set, REPLICA_SET_AT.localLinks);
}
/** Returns the number of links to other datacenters. */
// @ts-ignore: decorator
@inline
export function setRemotes(set: u32): u32 {
  return load<u8>(set, REPLICA_SET_AT.remoteLinks);
}
/** Returns the number of replicas that come before this node in the fixed order. */
// @ts-ignore: decorator
@inline
export function setPosition(set: u32): u32 {
  return load<u8>(set, REPLICA_SET_AT.position);
}
/** Returns the index of the local link to read from first. */
// @ts-ignore: decorator
@inline
export function setPreferred(set: u32): u32 {
  return load<u8>(set, REPLICA_SET_AT.nearest);
}
/**
 * Returns the number of a set's range, or NO_RANGE. Sets with the same members in any order share a
 * range.
 */
// @ts-ignore: decorator
@inline
export function setRange(set: u32): u32 {
  return load<u16>(set, SET_RANGE);
}
// @ts-ignore: decorator
@inline
export function setLocal(set: u32, index: u32): u32 {
  return load<u16>(set + (index << 1), SET_LINKS);
}
// @ts-ignore: decorator
@inline
export function setRemote(set: u32, index: u32): u32 {
  return load<u16>(set + ((setTakers(set) + index) << 1), SET_LINKS);
}

/**
 * Returns true if two sets have the same replicas in any order, and the same links to other
 * datacenters.
 */
export function haveSameMembers(a: u32, b: u32): bool {
  if (a == b) return true;
  const locals = setLocals(a);
  const remotes = setRemotes(a);
  if (locals != setLocals(b) || remotes != setRemotes(b) || load<u8>(a) != load<u8>(b)) return false;
  for (let i: u32 = 0; i < remotes; i++) if (setRemote(a, i) != setRemote(b, i)) return false;
  return haveSameLinks(a, b, 0, locals) && haveSameLinks(a, b, locals, setTakers(a));
}

function haveSameLinks(a: u32, b: u32, from: u32, to: u32): bool {
  for (let i = from; i < to; i++) {
    let other = from;
    while (other < to && setLocal(b, other) != setLocal(a, i)) other++;
    if (other == to) return false;
  }
  return true;
}


/** Returns the set of a key's replicas in their fixed order, or 0 if there is no ring. */
export function routeSet(key: u32, length: u32): u32 {
  if (!ringOn) return 0;
  return onlySet ? sets : searchSet(key, length);
}

/** Like routeSet(), but faster for callers that do not need the order. */
// @ts-ignore: decorator
@inline
export function routeMembers(key: u32, length: u32): u32 {
  return sameMembers ? sets : searchSet(key, length);
}

/** Returns the range of a key. See setRange(). */
// @ts-ignore: decorator
@inline
export function rangeOf(key: u32, length: u32): u32 {
  return onlyRange ? 0 : setRange(searchSet(key, length));
}

/** Returns the index of a set in the tables. */
// @ts-ignore: decorator
@inline
export function setNumber(set: u32): u32 {
  return (set - sets) / SET_BYTES;
}

/** Returns the index of a key's set in the tables, or -1 if there is no ring. */
export function ringRoute(key: u32, length: u32): i32 {
  const set = routeSet(key, length);
  return set == 0 ? -1 : <i32>setNumber(set);
}

/** Returns the set at an index. */
export function setAt(number: u32): u32 {
  return sets + number * SET_BYTES;
}

/** Returns the word that executionGroup() and executionLink() decode for a key. */
export function routeExecution(key: u32, length: u32): u32 {
  const interval: u32 = load<u32>(tables, GROUPS) > 1 ? routeInterval(key, length) : 0;
  return load<u32>(tables + load<u32>(tables, INTERVALS_OFFSET) + interval * INTERVAL_BYTES, INTERVAL_EXECUTION);
}

/** Returns the key's group: the number of the first set that has the same members in any order. */
export function executionGroup(execution: u32): u32 {
  return execution >> GROUP_SHIFT;
}

/** Returns the link to the member that is the key's executor while all members are up. */
export function executionLink(execution: u32): u32 {
  return execution & ((1 << GROUP_SHIFT) - 1);
}

function searchSet(key: u32, length: u32): u32 {
  const interval = routeInterval(key, length);
  return sets + load<u32>(tables + load<u32>(tables, INTERVALS_OFFSET) + interval * INTERVAL_BYTES, INTERVAL_AT.set) * SET_BYTES;
}

/** Returns the index of the interval that contains a key. Tables must be installed. */
export function routeInterval(key: u32, length: u32): u32 {
  const close = load<u32>(tables, TAG_CLOSE);
  if (close != 0) {
    const tag = tagOf(key, length, load<u32>(tables, TAG_OPEN), close);
    if (tag != 0) {
      key = tag;
      length = tagLength;
    }
  }
  const kind = load<u32>(tables, HASH_KIND);
  let high: u64 = 0;
  let low: u64 = 0;
  if (kind == HASH_MURMUR3 || kind == HASH_MURMUR3_X64_64) {
    hashToken(kind, key, length, <u32>token);
    low = (<u64>load<u32>(token, 8) << 32) | <u64>load<u32>(token, 12);
    if (kind == HASH_MURMUR3) {
      high = low;
      low = (<u64>load<u32>(token, 16) << 32) | <u64>load<u32>(token, 20);
    }
  } else {
    low = <u64>hashWord(kind, key, length);
  }
  const intervals = tables + load<u32>(tables, INTERVALS_OFFSET);
  let first: u32 = 0;
  let last = load<u32>(tables, INTERVALS);
  const count = last;
  // Find the first interval that does not end before the key's position.
  while (first < last) {
    const middle = (first + last) >> 1;
    const at = intervals + middle * INTERVAL_BYTES;
    const end = load<u64>(at);
    if (end < high || (end == high && load<u64>(at, INTERVAL_AT.endLow) < low)) first = middle + 1;
    else last = middle;
  }
  return first == count ? 0 : first;
}

/** Returns true if the hashed parts of two keys are equal, so that they always have the same owners. */
export function haveSameTag(one: u32, oneLength: u32, other: u32, otherLength: u32): bool {
  const close = load<u32>(tables, TAG_CLOSE);
  const open = load<u32>(tables, TAG_OPEN);
  const oneTag = close == 0 ? 0 : tagOf(one, oneLength, open, close);
  const length = oneTag == 0 ? oneLength : tagLength;
  const otherTag = close == 0 ? 0 : tagOf(other, otherLength, open, close);
  if (length != (otherTag == 0 ? otherLength : tagLength)) return false;
  return sameBytes(oneTag == 0 ? one : oneTag, otherTag == 0 ? other : otherTag, length);
}

/** Returns the Redis Cluster hash slot of a key, whatever the ring's hash function and tags are. */
export function slotOfKey(key: u32, length: u32): u32 {
  const tag = tagOf(key, length, 0x7b, 0x7d);
  return (tag == 0 ? crc16(key, length) : crc16(tag, tagLength)) & 16383;
}

let tagLength: u32 = 0;

/**
 * Returns the address of the bytes between the first opening byte and the next closing byte, and
 * sets tagLength. Returns 0 if there is no tag or if it is empty.
 */
function tagOf(key: u32, length: u32, open: u32, close: u32): u32 {
  const end = key + length;
  let at = key;
  while (at < end && load<u8>(at) != open) at++;
  const first = at + 1;
  at = first;
  while (at < end && load<u8>(at) != close) at++;
  if (at >= end || at == first) return 0;
  tagLength = at - first;
  return first;
}
