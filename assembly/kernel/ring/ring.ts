// The ring as a whole: turning it on, forgetting it, and its figures.

import { freePages, PAGE_BYTES } from "../memory/pages";
import { takePagesForHost } from "../table/room";
import { blockBytes, blockPages, blocksInit } from "./waiting/blocks";
import { copyInit } from "./replica/copy";
import { foreignInit } from "./replica/foreign";
import { deadlinesInit } from "./waiting/deadlines";
import { eventsInit } from "./waiting/events";
import { counterOf } from "./counters";
import { followInit } from "./waiting/superseded-writes";
import { hintsInit } from "./links/hints";
import { latencyInit } from "./latency";
import { routeInit, routeInstall } from "./coordinate/route";
import { slotsCapacity, slotsInit, slotsPending, slotsReady } from "./waiting/slot";
import { streamsInit } from "./waiting/streams";
import { targetsInit } from "./links/targets";
import { servedKeysInit } from "./coordinate/served-keys";
import { dnodeInit } from "./dynomite/dnode-links";

/** Pages for the next tables, 0 for none, and how many. */
let reserved: u32 = 0;
let reservedPages: u32 = 0;

/** Forgets all of it; the pages must have been given back by pagesInit(). */
export function ringInit(): void {
  reserved = 0;
  reservedPages = 0;
  routeInit();
  servedKeysInit();
  targetsInit();
  dnodeInit();
  blocksInit();
  streamsInit();
  slotsInit();
  followInit();
  deadlinesInit();
  eventsInit();
  latencyInit();
  copyInit();
  foreignInit();
  hintsInit();
}

/** A region for tables of so many bytes, for the host to fill and to install; 0 at the ceiling. */
export function ringReserve(bytes: u32): u32 {
  if (reserved != 0) freePages(reserved, reservedPages);
  reservedPages = (bytes + PAGE_BYTES - 1) >> 16;
  reserved = takePagesForHost(reservedPages);
  return reserved;
}

/**
 * Turns the ring on with the tables that were written to what ringReserve() returned, or replaces
 * them; gives those before back. False, with nothing changed, when there is no memory.
 */
export function ringInstall(address: u32): bool {
  if (!slotsReady()) return false;
  const isReserved = address == reserved;
  routeInstall(address, isReserved ? reservedPages : 0);
  if (isReserved) reserved = 0;
  targetsInit();
  dnodeInit();
  return true;
}

/** First of the figures that are states, not counts. */
const FIRST_STATE: u32 = 64;

/** A figure by its number (RING_COUNTER in src/store/kernel/kernel-ring.ts). */
export function ringCounter(index: u32): f64 {
  switch (index) {
    case FIRST_STATE:
      return <f64>slotsPending();
    case FIRST_STATE + 1:
      return <f64>slotsCapacity();
    case FIRST_STATE + 2:
      return <f64>blockBytes;
    case FIRST_STATE + 3:
      return <f64>blockPages;
  }
  return index < FIRST_STATE ? counterOf(index) : NaN;
}
