// Writes that a replica refuses for something newer: what is refused is kept with the slot that
// waits, and when no quorum can hold it any more, it gets a newer stamp and goes out again.

import { mintStamp, nodeIndex } from "../../clock";
import {
  FLAG_TOMBSTONE,
  isMerged,
  recordBodyLength,
  recordFlags,
  recordNode,
  recordStamp,
  recordValue,
} from "../../records/record";
import { keyHash } from "../../records/key-hash";
import { slotRecord, tableFind } from "../../table/table";
import { fullLocal, hasSameKey, rootOf, SLOT_DONE } from "../replica/answers";
import { APPLY_NO_MEMORY, entryApply } from "../replica/apply";
import {
  ATTACHMENT_STALE,
  attachmentBody,
  attachmentFind,
  attachmentFree,
  attachmentKind,
  attachmentLinks,
  attachmentNext,
  attachmentSetLinks,
  attachmentTake,
  isAttachment,
} from "./attachments";
import { incrementCounter, WRITES_RESTAMPED } from "../counters";
import { FOLLOWS, FOLLOWS_NONE, slotFollow, slotIsLast } from "./superseded-writes";
import {
  FRAME_SPREAD,
  FRAME_TOMBSTONE,
  frameDatabase,
  frameExpiryAndNode,
  frameFlags,
  frameKey,
  frameKeyLength,
  frameLength,
  frameNode,
  frameStamp,
  frameValue,
  frameValueLength,
  isNewer,
  STALE_HEADER_BYTES,
  tagFlag,
} from "../links/frames";
import { hintFor } from "../links/hints";
import { NO_SLOT } from "../limits";
import { linkExpect, linkIsUp } from "../links/links";
import { keyMark } from "./marks";
import { writeBytes } from "../links/record-frames";
import { frameWrite, OUTBOX_ROOM, outboxRoom } from "../links/outbox";
import {
  routeMembers,
  setAllBeside,
  setHasSelf,
  setLocal,
  setRemote,
  setRemotes,
  setReplicas,
  setSelfBeside,
  setTakers,
} from "../coordinate/route";
import {
  handleOf,
  KIND_CHILD,
  KIND_HOST,
  MOST_CHILDREN,
  openSlotOf,
  PART,
  SLOT_HOLDS,
  SLOT_MULTI,
  SLOT_STALE,
  SLOT_WRITE,
  slotAttach,
  slotChildren,
  slotDetach,
  slotExtra,
  slotGot,
  slotHas,
  slotKind,
  slotNeed,
  slotOf,
  slotSet,
} from "./slot";
import { slotFail, slotAnswered, slotCheck, slotExpects, slotOpenCarrier, slotOpenChild, slotSeal } from "./slots";
import { slotHolders, slotIsLost, slotLost, slotMayBeHeld, slotOpenAnswers, slotRefused } from "./lost-answers";

/**
 * A replica refuses a write for something newer. It does not count; but as long as other answers
 * can decide the slot, nothing more happens: a quorum that held nothing newer is enough. Returns a
 * SLOT_, or the link whose outbox lacks room.
 */
export function slotStale(handle: u32, link: u32, frame: u32): i32 {
  const slot = openSlotOf(handle);
  if (slot == 0) return SLOT_DONE;
  if (slotKind(slot) == KIND_HOST) {
    slotSet(slot, SLOT_STALE);
    slotAnswered(slot, link, slotHas(slot, SLOT_HOLDS));
    return SLOT_DONE;
  }
  // It carries another write of this node, which only that one's own slot may send again: a quorum
  // must hold it as it is.
  if (slotKind(slot) == KIND_CHILD && slotHas(slot, SLOT_HOLDS)) {
    slotAnswered(slot, link, false);
    return SLOT_DONE;
  }
  const isPart = (handle & PART) != 0;
  const root = rootOf(slot);
  // A repair is not refused: who holds something newer needs none.
  if (root == 0 || !slotHas(root, SLOT_WRITE)) {
    if (!isPart) slotAnswered(slot, link, true);
    return SLOT_DONE;
  }
  if (!slotHas(slot, SLOT_STALE)) {
    const full = isPart || !slotIsLost(slot) ? -1 : fullForAgain(slot, frame);
    if (full >= 0) return full;
    if (!keepStale(slot, frame, link)) {
      slotFail(slot);
      return SLOT_DONE;
    }
    if (!slotRefused(slot, link)) slotFail(slot);
  }
  if (!isPart) slotAnswered(slot, link, false);
  return SLOT_DONE;
}

/**
 * Keeps a STALE frame, if it is the newest for its key, and who has refused that; false without
 * memory.
 */
function keepStale(slot: u32, frame: u32, link: u32): bool {
  const echo = frame + STALE_HEADER_BYTES;
  let links: u32 = 1 << (link & 31);
  let at = slotExtra(slot);
  while (isAttachment(at)) {
    const known = attachmentBody(at);
    if (attachmentKind(at) == ATTACHMENT_STALE && hasSameKey(known + STALE_HEADER_BYTES, echo)) {
      links |= attachmentLinks(at);
      attachmentSetLinks(at, links);
      if (!isNewer(frameStamp(frame), frameNode(frame), frameStamp(known), frameNode(known))) return true;
      slotDetach(slot, at);
      attachmentFree(at);
      break;
    }
    at = attachmentNext(at);
  }
  const stale = attachmentTake(ATTACHMENT_STALE, frameLength(frame));
  if (stale == 0) return false;
  memory.copy(attachmentBody(stale), frame, frameLength(frame));
  attachmentSetLinks(stale, links);
  slotAttach(slot, stale);
  return true;
}

/**
 * The first link that lacks room for sending again what was refused of a slot, `frame` the last of
 * it; -1 for none.
 */
function fullForAgain(slot: u32, frame: u32): i32 {
  const echo = frame + STALE_HEADER_BYTES;
  const bytes = bytesRefused(slot) + frameLength(echo);
  return bytes > OUTBOX_ROOM ? -1 : fullLink(routeMembers(frameKey(echo), frameKeyLength(echo)), bytes);
}

/**
 * The first link that lacks room for sending again what was refused of a write of several keys,
 * when the next answer for it is the last that is missing; -1 for none.
 */
export function fullForNext(handle: u32): i32 {
  const slot = handle & PART ? 0 : openSlotOf(handle);
  if (slot == 0 || !slotHas(slot, SLOT_MULTI)) return -1;
  const stale = attachmentFind(slotExtra(slot), ATTACHMENT_STALE);
  if (stale == 0) return -1;
  const echo = attachmentBody(stale) + STALE_HEADER_BYTES;
  const bytes = bytesRefused(slot);
  return bytes > OUTBOX_ROOM ? -1 : fullLink(routeMembers(frameKey(echo), frameKeyLength(echo)), bytes);
}

/** Bytes of the frames that replicas have refused. */
function bytesRefused(slot: u32): u32 {
  let bytes: u32 = 0;
  let at = slotExtra(slot);
  while (isAttachment(at)) {
    if (attachmentKind(at) == ATTACHMENT_STALE) bytes += frameLength(attachmentBody(at) + STALE_HEADER_BYTES);
    at = attachmentNext(at);
  }
  return bytes;
}

/**
 * So many replicas have refused a write that no quorum will hold it: what they refused gets new
 * stamps and is sent again. The slot is decided when all of it is acknowledged. Where a quorum may
 * hold it, because links were lost with their answers, it may have been read, and must not come
 * back above what was written since: it fails.
 */
export function slotSendAgain(slot: u32): void {
  if (slotHas(slot, SLOT_MULTI)) {
    const fate = fateOfKeys(slot);
    if (fate == KEY_MAY_COME) return;
    if (fate == KEY_MAY_BE_HELD) {
      slotFail(slot);
      return;
    }
  } else if (slotMayBeHeld(slot)) {
    slotFail(slot);
    return;
  }
  const rootSlot = rootOf(slot);
  if (rootSlot == 0) {
    slotFail(slot);
    return;
  }
  const handle = handleOf(slot);
  const root = handleOf(rootSlot);
  slotSet(slot, SLOT_STALE);
  /** Who waits for the next key. */
  let waiting = handle;
  let open = slot;
  while (open != 0) {
    const stale = attachmentFind(slotExtra(open), ATTACHMENT_STALE);
    if (stale == 0) break;
    slotDetach(open, stale);
    let sent = true;
    if (!slotHas(open, SLOT_MULTI) || fateOf(open, attachmentLinks(stale)) != KEY_IS_HELD) {
      if (slotChildren(slotOf(waiting)) + 1 >= MOST_CHILDREN) waiting = slotOpenCarrier(waiting);
      sent = waiting != NO_SLOT && sendAgain(waiting, root, attachmentBody(stale));
    }
    attachmentFree(stale);
    // Slots may have moved.
    open = openSlotOf(handle);
    if (sent) continue;
    if (open != 0) slotFail(open);
    return;
  }
  const carrier = waiting == handle ? 0 : openSlotOf(waiting);
  if (carrier != 0) slotCheck(carrier);
  open = openSlotOf(handle);
  if (open != 0) slotCheck(open);
}

// What is known of a key of several, of which a quorum has not acknowledged all.
const KEY_IS_HELD: u32 = 0;
/** Too many have refused it. */
const KEY_IS_LOST: u32 = 1;
/** Answers that may still come decide. */
const KEY_MAY_COME: u32 = 2;
/** Nobody knows: links were lost with their answers, or have answered FAIL. */
const KEY_MAY_BE_HELD: u32 = 3;

/**
 * The least certain fate of the keys of a slot; those that nobody has refused must be held, since
 * they are not kept.
 */
function fateOfKeys(slot: u32): u32 {
  let fate = fateOf(slot, 0);
  if (fate == KEY_IS_LOST) return KEY_MAY_BE_HELD;
  let at = slotExtra(slot);
  while (isAttachment(at)) {
    if (attachmentKind(at) == ATTACHMENT_STALE) fate = max(fate, fateOf(slot, attachmentLinks(at)));
    at = attachmentNext(at);
  }
  return fate;
}

/** What is known of a key that `refusers` have refused. */
function fateOf(slot: u32, refusers: u32): u32 {
  const need = slotNeed(slot);
  const held = slotGot(slot) + slotHolders(slot, refusers);
  if (held >= need) return KEY_IS_HELD;
  const open = slotOpenAnswers(slot);
  if (held + open >= need) return KEY_MAY_COME;
  return held + open + slotLost(slot) >= need ? KEY_MAY_BE_HELD : KEY_IS_LOST;
}

/** What sendAgain() sends. */
let againStamp: u64 = 0;
let againExpiryAndNode: u64 = 0;
let againFlags: u32 = 0;
let againValue: u32 = 0;
let againLength: u32 = 0;

/**
 * Sends what a replica refused again, under a child of the slot `waiting`, whose client's is
 * `root`. False: it cannot be.
 */
function sendAgain(waiting: u32, root: u32, stale: u32): bool {
  const echo = stale + STALE_HEADER_BYTES;
  const key = frameKey(echo);
  const keyLength = frameKeyLength(echo);
  const database = frameDatabase(echo);
  const set = routeMembers(key, keyLength);
  const self = setHasSelf(set) || setSelfBeside(set);
  const hash = keyHash(key, keyLength);
  const follows = slotFollow(slotOf(root), waiting, keyMark(database, hash));
  if (follows != FOLLOWS_NONE) return follows == FOLLOWS;
  againFlags = frameFlags(echo) & ~FRAME_SPREAD;
  againValue = frameValue(echo);
  againLength = frameValueLength(echo);
  const place = self ? tableFind(database, hash, key, keyLength) : 0;
  let record: u32 = place == 0 ? 0 : slotRecord(place);
  if (record != 0 && !isNewer(recordStamp(record), recordNode(record), frameStamp(stale), frameNode(stale))) record = 0;
  // What came from elsewhere may have been acknowledged before this write began: this one must go
  // on top of it.
  if (record != 0 && recordNode(record) != nodeIndex) record = 0;
  // A later write of this node, but not one that this client has made after this one: either may be
  // on top.
  if (record != 0 && slotIsLast(slotOf(root))) record = 0;
  // A later write of this node is newer than what the replica holds: it is what the others must
  // hold, and it comes after this one.
  if (record != 0) {
    if (isMerged(record)) return false;
    againFlags = recordFlags(record) & FLAG_TOMBSTONE ? FRAME_TOMBSTONE : tagFlag(record);
    againValue = recordValue(record);
    againLength = recordBodyLength(record);
    againStamp = recordStamp(record);
    againExpiryAndNode = load<u64>(record, 16);
  }
  const bytes = writeBytes(keyLength, againLength);
  if (bytes > OUTBOX_ROOM || fullLink(set, bytes) >= 0) return false;
  if (record == 0) {
    againStamp = mintStamp();
    againExpiryAndNode = (frameExpiryAndNode(echo) & ~0xffff) | <u64>nodeIndex;
    if (self && applyAgain(database, hash, key, keyLength) == APPLY_NO_MEMORY) return false;
    incrementCounter(WRITES_RESTAMPED, 1);
  }
  // The range may have begun to move since the write was first sent.
  const least = (setReplicas(set) >> 1) + setAllBeside(set) + (self ? 0 : 1);
  const needed = slotNeed(slotOf(root));
  const child = slotOpenChild(waiting, setAllBeside(set) == 0 || needed > least ? needed : least);
  if (child == NO_SLOT) return false;
  if (record != 0) slotSet(openSlotOf(child), SLOT_HOLDS);
  slotExpects(child, sendTo(set, child, database, key, keyLength));
  slotSeal(child);
  return true;
}

function applyAgain(database: u32, hash: u32, key: u32, keyLength: u32): i32 {
  // What a DEL saw stays in its frame.
  return entryApply(database, hash, key, keyLength, againValue, againLength, againStamp, againExpiryAndNode, againFlags);
}

/**
 * The first link of a set, remote ones too, that is up and whose outbox lacks room for `bytes`; -1
 * for none.
 */
function fullLink(set: u32, bytes: u32): i32 {
  const full = fullLocal(set, NO_SLOT, bytes);
  if (full >= 0) return full;
  const remotes = setRemotes(set);
  for (let i: u32 = 0; i < remotes; i++) {
    const link = setRemote(set, i);
    if (linkIsUp(link) && !outboxRoom(link, bytes)) return link;
  }
  return -1;
}

/**
 * Sends it to all replicas whose links are up, and keeps it for the others; to how many local ones.
 */
function sendTo(set: u32, child: u32, database: u32, key: u32, keyLength: u32): u32 {
  let sent: u32 = 0;
  const takers = setTakers(set);
  for (let i: u32 = 0; i < takers; i++) {
    const link = setLocal(set, i);
    if (!linkExpect(link, child)) {
      hintFor(link, database, againFlags, againStamp, againExpiryAndNode, key, keyLength, againValue, againLength);
      continue;
    }
    frameWrite(link, database, againFlags, againStamp, againExpiryAndNode, key, keyLength, againValue, againLength);
    sent++;
  }
  const remotes = setRemotes(set);
  for (let i: u32 = 0; i < remotes; i++) {
    const link = setRemote(set, i);
    const flags = againFlags | FRAME_SPREAD;
    if (!linkExpect(link, NO_SLOT)) {
      hintFor(link, database, flags, againStamp, againExpiryAndNode, key, keyLength, againValue, againLength);
      continue;
    }
    frameWrite(link, database, flags, againStamp, againExpiryAndNode, key, keyLength, againValue, againLength);
  }
  return sent;
}
