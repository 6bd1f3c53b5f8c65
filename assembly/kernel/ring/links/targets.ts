// Caches the addresses of the links to which the frames for a replica set go. The cache is valid
// until a link changes or another set is requested. If all keys have the same replicas, that hardly
// ever happens.

import { FRAME_SPREAD } from "./frames";
import { hintWrite, keepsHints } from "./hints";
import { linkAddress, linkChanges, linkIsReadable, linkIsShut, linkIsUp, linkLacks, linkTakesAwaited } from "./links";
import {
  routeInterval,
  setBeside,
  setHasSelf,
  setLocal,
  setLocals,
  setRemote,
  setRemotes,
  setReplicas,
  setTakers,
} from "../coordinate/route";

/**
 * The set's links that accept requests, in this order: local replicas, which also serve reads (up
 * to localWriters), other local members that take the writes (up to localTakers), and other
 * datacenters (up to allWriters).
 */
const writers: usize = memory.data(32 * 4, 16);
export let localWriters: u32 = 0;
export let localTakers: u32 = 0;
export let allWriters: u32 = 0;
/**
 * The number of spare links, which follow in `writers`. These are local links that are full but
 * needed for a quorum. They accept only requests that a slot waits for. The first localSpare of
 * them lead to replicas.
 */
export let allSpare: u32 = 0;
export let localSpare: u32 = 0;
/**
 * The set's links that do not accept every request or, with hints enabled, are down. The spare
 * links come first. Links to other datacenters start at localShut.
 */
const shut: usize = memory.data(32 * 4, 16);
let localShut: u32 = 0;
export let allShut: u32 = 0;

/** The cached set, and the value of linkChanges when it was cached. */
let gatheredSet: u32 = 0;
let gatheredChanges: u32 = 0;

/** Invalidates the cache after the routing tables have changed. */
export function targetsInit(): void {
  gatheredSet = 0;
}

/** Loads the links of a replica set into the cache. */
// @ts-ignore: decorator
@inline
export function gather(set: u32): void {
  if (set != gatheredSet || gatheredChanges != linkChanges) gatherAgain(set);
}

function gatherAgain(set: u32): void {
  const locals = setLocals(set);
  const takers = setTakers(set);
  const remotes = setRemotes(set);
  let up: u32 = 0;
  for (let i: u32 = 0; i < takers; i++) {
    const link = setLocal(set, i);
    if (i == locals) localWriters = up;
    if (linkIsUp(link)) store<u32>(writers + (up++ << 2), linkAddress(link));
  }
  if (takers == locals) localWriters = up;
  localTakers = up;
  for (let i: u32 = 0; i < remotes; i++) {
    const link = setRemote(set, i);
    if (linkIsUp(link)) store<u32>(writers + (up++ << 2), linkAddress(link));
  }
  allWriters = up;
  gatherShut(set);
  gatheredSet = set;
  gatheredChanges = linkChanges;
}

/** Collects the links that do not accept every request, and the spare links among them. */
function gatherShut(set: u32): void {
  const locals = setLocals(set);
  const takers = setTakers(set);
  const remotes = setRemotes(set);
  const others = (setReplicas(set) >> 1) + (setHasSelf(set) ? 0 : 1);
  let readable: u32 = 0;
  for (let i: u32 = 0; i < locals; i++) if (linkIsReadable(setLocal(set, i))) readable++;
  allSpare = 0;
  localSpare = 0;
  allShut = 0;
  if (readable < others || localTakers < others + setBeside(set)) {
    for (let i: u32 = 0; i < takers; i++) {
      const link = setLocal(set, i);
      if (!linkIsShut(link) || !linkTakesAwaited(link)) continue;
      store<u32>(writers + ((allWriters + allSpare++) << 2), linkAddress(link));
      if (i < locals) localSpare = allSpare;
      noteShut(link);
    }
  }
  const gone = keepsHints();
  for (let i: u32 = 0; i < takers; i++) {
    const link = setLocal(set, i);
    if (linkLacks(link, gone) != 0 && (allSpare == 0 || !linkTakesAwaited(link))) noteShut(link);
  }
  localShut = allShut;
  for (let i: u32 = 0; i < remotes; i++) if (linkLacks(setRemote(set, i), gone) != 0) noteShut(setRemote(set, i));
}

function noteShut(link: u32): void {
  store<u32>(shut + (allShut++ << 2), linkAddress(link));
}

/**
 * Buffers hints for a record that was sent to the cached set: one for each link in `shut`, except
 * for the first `taken`.
 */
export function keepBack(
  taken: u32,
  database: u32,
  flags: u32,
  stamp: u64,
  expiryAndNode: u64,
  key: u32,
  keyLength: u32,
  value: u32,
  length: u32,
): void {
  if (taken == allShut) return;
  const interval = keepsHints() ? routeInterval(key, keyLength) : 0;
  for (let i = taken; i < allShut; i++) {
    const spread = i < localShut ? 0 : FRAME_SPREAD;
    hintWrite(load<u32>(shut + (i << 2)), interval, database, flags | spread, stamp, expiryAndNode, key, keyLength, value, length);
  }
}

/** Returns the address of a cached link. */
// @ts-ignore: decorator
@inline
export function writer(index: u32): u32 {
  return load<u32>(writers + (index << 2));
}
