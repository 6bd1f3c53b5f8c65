// The links that a set's frames go to: who of it is up, by address. They are gathered once and hold
// until a link changes, or another set is asked for; where all keys have the same replicas that is
// nearly never.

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
 * Links of a set that take requests: those to local replicas, which are read, too; to members
 * beside them, up to localTakers; and to other datacenters.
 */
const writers: usize = memory.data(32 * 4, 16);
export let localWriters: u32 = 0;
export let localTakers: u32 = 0;
export let allWriters: u32 = 0;
/**
 * Behind them, local links that are full, when no quorum can be had without: they take what a slot
 * waits for. Those of replicas come first, as many as localSpare.
 */
export let allSpare: u32 = 0;
export let localSpare: u32 = 0;
/**
 * Links of a set that do not take any request, or, where hints are kept, are gone: those of
 * allSpare first, and behind localShut those to other datacenters.
 */
const shut: usize = memory.data(32 * 4, 16);
let localShut: u32 = 0;
export let allShut: u32 = 0;

/** Whose they are, and how the links were then. */
let gatheredSet: u32 = 0;
let gatheredChanges: u32 = 0;

/** Forgets what was gathered: the tables have changed. */
export function targetsInit(): void {
  gatheredSet = 0;
}

/** Gathers the links of a set. */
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

/**
 * Gathers what does not take any request, and which of that a quorum of the set cannot do without.
 */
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
 * A record was sent to the set that was gathered: it is kept for those whose links are shut or
 * gone, but for the first `taken`.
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

/** Address of a link that was gathered. */
// @ts-ignore: decorator
@inline
export function writer(index: u32): u32 {
  return load<u32>(writers + (index << 2));
}
