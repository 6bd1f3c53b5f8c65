// The memory allocator for Lua. Small blocks come from free lists, one per size class. This works
// because Lua passes the size of every block that it frees.

import { noteUnrepeatable } from "./control";
import { free, gc, malloc, realloc } from "./lua";

const UNIT_BITS: u32 = 4;
const MOST_SMALL: u32 = 512;
const CHUNK_BYTES: u32 = 64 * 1024;

/** The head of the free list for each block size, indexed by units. */
const lists: usize = memory.data(136, 4);

let next: u32 = 0;
let end: u32 = 0;
let used: u32 = 0;
let most: u32 = 0;

/** The lua_gc() option LUA_GCSETPAUSE. */
const SET_PAUSE: i32 = 6;
/**
 * Garbage collector pause values: a cycle starts when memory use reaches this percentage of what
 * survived the previous cycle. Lua fails a refused allocation without collecting first, so it must
 * collect often once scripts use 1/PART of their limit. Below that it collects rarely, because each
 * cycle traverses all loaded scripts.
 */
const SELDOM: i32 = 220;
const OFTEN: i32 = 150;
const PART: u32 = 16;

let garbageOf: u32 = 0;
/** The memory use, in bytes, above which Lua collects often. MAX_VALUE if it already does. */
let oftenFrom: u32 = u32.MAX_VALUE;

/**
 * Switches to rare garbage collection if memory use is low. Call this when the state is created,
 * and when no script is running.
 */
export function lookSeldom(state: u32): void {
  if (oftenFrom != u32.MAX_VALUE || used > most / PART / 2) return;
  garbageOf = state;
  oftenFrom = most / PART;
  gc(state, SET_PAUSE, SELDOM);
}

/**
 * Returns true if scripts have used a significant part of their memory limit since lookSeldom().
 */
export function isMemoryTight(): bool {
  return oftenFrom == u32.MAX_VALUE;
}

function lookOften(): void {
  oftenFrom = u32.MAX_VALUE;
  gc(garbageOf, SET_PAUSE, OFTEN);
}

/** Sets the memory limit for all scripts together, in bytes. */
export function limitMemory(bytes: u32): void {
  most = bytes;
}

export function usedMemory(): u32 {
  return used;
}

/** Implements lua_Alloc. */
export function allocate(_data: u32, address: u32, before: u32, wanted: u32): u32 {
  if (address == 0) return wanted == 0 ? 0 : take(wanted);
  if (wanted == 0) {
    release(address, before);
    return 0;
  }
  if (before > MOST_SMALL && wanted > MOST_SMALL) return resize(address, before, wanted);
  if (before <= MOST_SMALL && unitsOf(before) == unitsOf(wanted)) return address;
  const moved = take(wanted);
  if (moved == 0) return 0;
  memory.copy(moved, address, min(before, wanted));
  release(address, before);
  return moved;
}

// @ts-ignore: decorator
@inline
function unitsOf(bytes: u32): u32 {
  return (bytes + (1 << UNIT_BITS) - 1) >> UNIT_BITS;
}

function refuse(): u32 {
  noteUnrepeatable();
  return 0;
}

function resize(address: u32, before: u32, wanted: u32): u32 {
  if (wanted > before && wanted - before > most - min(used, most)) return refuse();
  if (used > oftenFrom) lookOften();
  const moved = realloc(address, wanted);
  if (moved == 0) return refuse();
  used += wanted - before;
  return moved;
}

function take(wanted: u32): u32 {
  if (wanted > most - min(used, most)) return refuse();
  if (used > oftenFrom) lookOften();
  if (wanted > MOST_SMALL) {
    const address = malloc(wanted);
    if (address == 0) return refuse();
    used += wanted;
    return address;
  }
  const units = unitsOf(wanted);
  const list = lists + (units << 2);
  let address = load<u32>(list);
  if (address != 0) store<u32>(list, load<u32>(address));
  else {
    const bytes = units << UNIT_BITS;
    if (end - next < bytes) {
      next = malloc(CHUNK_BYTES);
      end = next == 0 ? 0 : next + CHUNK_BYTES;
      if (next == 0) return refuse();
    }
    address = next;
    next += bytes;
  }
  used += units << UNIT_BITS;
  return address;
}

function release(address: u32, bytes: u32): void {
  if (bytes > MOST_SMALL) {
    free(address);
    used -= bytes;
    return;
  }
  const units = unitsOf(bytes);
  const list = lists + (units << 2);
  store<u32>(address, load<u32>(list));
  store<u32>(list, address);
  used -= units << UNIT_BITS;
}
