// Opens and closes links. Closing a link notifies the slots that wait for its answers.

import { freePages } from "../../memory/pages";
import { takePagesForHost } from "../../table/room";
import { incrementCounter, LOST_REQUESTS } from "../counters";
import { NO_SLOT, OUTBOX_BYTES } from "../limits";
import { slotFailed } from "../waiting/slots";
import { FAIL_LINK_DOWN } from "./frames";
import {
  FIFO_ENTRIES,
  LINK_ACKS,
  LINK_BYTES,
  LINK_FIFO,
  LINK_FIFO_HEAD,
  LINK_FIFO_MASK,
  LINK_FIFO_PAGES,
  LINK_MISSED,
  LINK_OUT_LENGTH,
  LINK_OUTBOX,
  LINK_OWED,
  LINK_PENDING,
  linkAddress,
  linkIsOpen,
  linksReady,
  MAX_LINKS,
  noteLinkChange,
} from "./links";

const OUTBOX_PAGES: u32 = OUTBOX_BYTES >> 16;

/**
 * Opens a link with an empty outbox and no pending requests. The link is not up yet. Returns its
 * address, or 0 if there is no memory or the link number is invalid.
 */
export function linkOpen(link: u32): u32 {
  if (link >= MAX_LINKS || !linksReady()) return 0;
  linkDown(link);
  const outbox = takePagesForHost(OUTBOX_PAGES);
  if (outbox == 0) return 0;
  const fifo = takePagesForHost(1);
  if (fifo == 0) {
    freePages(outbox, OUTBOX_PAGES);
    return 0;
  }
  const at = linkAddress(link);
  const missed = load<u64>(at, LINK_MISSED);
  memory.fill(at, 0, LINK_BYTES);
  store<u64>(at, missed, LINK_MISSED);
  store<u32>(at, outbox, LINK_OUTBOX);
  store<u32>(at, fifo, LINK_FIFO);
  store<u32>(at, 1, LINK_FIFO_PAGES);
  store<u32>(at, FIFO_ENTRIES - 1, LINK_FIFO_MASK);
  return at;
}

/** Closes a link. Fails every request that waits for an answer on it, and drops its outbox. */
export function linkDown(link: u32): void {
  if (!linkIsOpen(link)) return;
  const at = linkAddress(link);
  noteLinkChange();
  // Clear the flags first, so that failure handlers send nothing more on this link.
  store<u32>(at, 0);
  const outbox = load<u32>(at, LINK_OUTBOX);
  const fifo = load<u32>(at, LINK_FIFO);
  const mask = load<u32>(at, LINK_FIFO_MASK);
  const pages = load<u32>(at, LINK_FIFO_PAGES);
  const head = load<u32>(at, LINK_FIFO_HEAD);
  const pending = load<u32>(at, LINK_PENDING);
  store<u32>(at, 0, LINK_OUTBOX);
  store<u32>(at, 0, LINK_OUT_LENGTH);
  store<u32>(at, 0, LINK_PENDING);
  store<u32>(at, 0, LINK_ACKS);
  store<u32>(at, 0, LINK_OWED);
  incrementCounter(LOST_REQUESTS, pending);
  for (let i: u32 = 0; i < pending; i++) {
    const slot = load<u32>(fifo + (((head + i) & mask) << 2));
    if (slot != NO_SLOT) slotFailed(slot, link, FAIL_LINK_DOWN);
  }
  freePages(outbox, OUTBOX_PAGES);
  freePages(fifo, pages);
}
