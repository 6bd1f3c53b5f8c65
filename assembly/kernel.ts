// Entry point of kernel.wasm, the kernel of a ring member: the key table, feed(), and replication.

import { COUNTER } from "./generated/table";
import { readersInit } from "./kernel/collections/readers";
import { releaseInit } from "./kernel/collections/release";
import { removedElements, removedInit } from "./kernel/collections/removed";
import { trackingInit } from "./kernel/disk/tracking";
import { NO_LOG, setLogVersion } from "./kernel/log-version";
import { encodedInit } from "./kernel/merge/frame-writer";
import { arenaInit, liveBytes, movedRecords, segments } from "./kernel/records/arena";
import { blockBytes, blocksInit as collectionBlocksInit } from "./kernel/collections/blocks";
import { journalInit } from "./kernel/records/journal";
import { setRingFormat } from "./kernel/ring-format";
import { callsInit, outOfMemoryErrors, plainErrors, wrongTypeErrors } from "./kernel/calls";
import { changes, resetClock, setNow } from "./kernel/clock";
import { maxValueBytes, setMaxValueBytes } from "./kernel/commands/command";
import { connectionsInit } from "./kernel/connection";
import { awaitedInit } from "./kernel/table/awaited";
import { detachedInit } from "./kernel/table/detached";
import { changesInit } from "./kernel/disk/changes";
import { digestsInit } from "./kernel/table/digests";
import { entriesInit, evictedEntries, expiredEntries } from "./kernel/table/entries";
import { expiredFields, expiredFieldsInit } from "./kernel/table/expired-fields";
import { fieldEventsInit } from "./kernel/table/field-events";
import { hits, misses } from "./kernel/table/lookups";
import { floorsInit } from "./kernel/records/floors";
import { overfilledInit } from "./kernel/merge/overfilled-filters";
import { revivedInit } from "./kernel/merge/revived";
import { evictionsInit } from "./kernel/table/evictions";
import { readKeysInit } from "./kernel/table/read-keys";
import { blockCacheInit } from "./kernel/types/filters/block-cache";
import { filterElementsInit } from "./kernel/types/filters/elements";
import { gravesInit } from "./kernel/table/graves";
import { pagesInit } from "./kernel/memory/pages";
import { randomInit } from "./kernel/random";
import { countersInit } from "./kernel/ring/coordinate/counters";
import { ringCountersInit } from "./kernel/ring/counters";
import { limitsInit } from "./kernel/ring/limits";
import { linksInit } from "./kernel/ring/links/links";
import { ringInit } from "./kernel/ring/ring";
import { usedBytes } from "./kernel/table/max-memory";
import { roomInit } from "./kernel/table/room";
import { siphashSeed } from "./kernel/records/key-hash";
import { statesInit } from "./kernel/table/states";
import { blockCompactionInit } from "./kernel/table/block-compaction";
import { sweepInit } from "./kernel/table/sweep";
import { chargedTableBytes, tableInit, tablePages, tableTombstones, tableVolatile } from "./kernel/table/table";
import { walkInit } from "./kernel/table/table-walk";
import { listingInit } from "./kernel/table/listing";
import { dirtyKeysInit } from "./kernel/table/dirty-keys";
import { observersInit } from "./kernel/table/observers";
import { watchedInit } from "./kernel/table/watched";
import { tombstonesInit } from "./kernel/records/tombstones";
import { setMaxBulkBytes } from "./codec/resp-request";
import { goneInit } from "./kernel/types/gone-members";
import { originsInit } from "./kernel/types/stream-origins";
import { undoInit } from "./kernel/table/undo-log";

export * from "./kernel/type-exports";
export * from "./kernel/ring/execute/exports";
export * from "./kernel/counters/exports";
export { holdExpiry } from "./kernel/table/entries";
export {
  collectedTombstones,
  collectTombstones,
  graveOf,
  gravesOpen,
  horizonOf,
  lateAt,
  noteGrave,
  refusedBy,
  settleRange,
  trustRecords,
} from "./kernel/table/graves";
export { connectionLevels, connectionOpen } from "./kernel/connection";
export { contextClose, contextOpen, inputReserve } from "./kernel/context";
export { holdStamp, observeStamp, setCountsFrequency, setNodeIndex, setNow } from "./kernel/clock";
export { callsBelow, callsOf, failedOf, rejectedOf } from "./kernel/calls";
export { countOnes } from "./kernel/commands/bits";
export { digestsBuild, digestsList, digestsListed, digestsOpen, digestsRead, digestsVisited } from "./kernel/table/digests";
export { feed, resume, scan } from "./kernel/feed";
export { rulesAddress } from "./kernel/rules";
export {
  changesBegin,
  changesEnd,
  changesFilled,
  changesForget,
  changesFrames,

  changesLeftOut,
  changesLost,
  changesRoom,
  changesSeal,
  changesTaken,
  changesWait,
} from "./kernel/disk/changes";
export { entryLength, entrySeal } from "./kernel/disk/entry";
export { restoredRecords, restoreFrames, restoreStatus } from "./kernel/disk/restore";
export {
  hostChanged,
  hostCount,
  hostFind,
  hostFlush,
  hostFree,
  hostMaintain,
  hostRandom,
  hostRemove,
  hostRename,
  hostSetExpiry,
  hostWalk,
  hostWrite,
  tick,
  walkedCount,
} from "./kernel/host";
export { listingBegin, listingNext } from "./kernel/table/listing";
export { effectsAbove, effectsBegin, effectsEnd, gatherChanges as changesGather } from "./kernel/merge/effects";
export { encodedClear, encodedLength, encodedStart, encodingFailed } from "./kernel/merge/frame-writer";
export { encodeNamed, encodeStamped, encodeState, keyVersion, retireString } from "./kernel/merge/host";
export * from "./kernel/merge/repair-exports";
export { undoSaveBytes } from "./kernel/table/undo-log";
export { undoBegin, undoEnd, undoSaveKey } from "./kernel/undo";
export { limitStamps, retainExpired, suspendExpiry } from "./kernel/clock";
export { setSeparateExpiry } from "./kernel/table/counter-strings";
export { setRingFormat } from "./kernel/ring-format";
export { hostWatch } from "./kernel/table/watched";
export { assertIntact } from "./kernel/intact";
export { freePages, keepWorkingRoom, liftCeiling, reserveForDisk, setMemoryBudget, startSmall, takePages } from "./kernel/memory/pages";
export { ringSetCounters } from "./kernel/ring/coordinate/counters";
export { slotsDoubt } from "./kernel/ring/waiting/ended-epochs";
export { nextEvent } from "./kernel/ring/waiting/events";
export { hintsAddress, hintsKeep, hintsLength, hintsTaken } from "./kernel/ring/links/hints";
export { readAround, replicate } from "./kernel/ring/waiting/host-quorums";
export { ringLatency } from "./kernel/ring/latency";
export { ringCounter, ringInstall, ringReserve } from "./kernel/ring/ring";
export { ringUseOwnSlots } from "./kernel/ring/coordinate/own-slots";
export { ringRoute, ringTakeAll } from "./kernel/ring/coordinate/route";
export { dropForeign, droppedForeign } from "./kernel/ring/replica/foreign";
export { expireSlots } from "./kernel/ring/waiting/expire";
export { connectionClose, nextReady, streamAppend } from "./kernel/ring/waiting/release";
export { slotFulfil, slotOpen, slotSeal } from "./kernel/ring/waiting/slots";
export { connectionGated, streamBytes, streamTake, turnFlushed } from "./kernel/ring/waiting/streams";
export { copiedBytes, copyChoose, copyMoving, copyNeeds, copyOnlyBy, copySkipForeign, copyWalk } from "./kernel/ring/replica/copy";
export { digest } from "./kernel/ring/replica/digest";
export {
  isTooFarAhead,
  ringSetClock,
  ringSetForgotten,
  ringSetLimits,
  ringSetMaxFrame,
  ringSetRetryDelay,
  ringSetSelf,
} from "./kernel/ring/limits";
export { linkDown, linkOpen } from "./kernel/ring/links/open-links";
export { linkAddress, linkFlushed, linkSetFlags, linkSettle } from "./kernel/ring/links/links";
export { linkSeal } from "./kernel/ring/links/outbox";
export { peerFeed, peerResume } from "./kernel/ring/replica/peer-feed";
export { hostApply, hostMint, lastStampSeen, linkRequest, peerAnswer } from "./kernel/ring/port";
export { isValidState } from "./kernel/merge/state-format";
export { isStreamElement } from "./kernel/types/stream-elements";
export { dnodeAnswer, dnodeAnswers } from "./kernel/ring/dynomite/dnode-answers";
export { dnodeClose, dnodeNextId, dnodeOpen } from "./kernel/ring/dynomite/dnode-links";
export { dnodeRequests } from "./kernel/ring/dynomite/dnode-requests";
export { meanExpiry, nothingExpiresBefore, sweepDueAt } from "./kernel/table/sweep";
export {
  compactedBytes,
  evictSome,
  heldBytes,
  wastedBytes,
  holdRoom,
  isCeilingFull,
  isSharedFull,
  makeRoom,
  makeRoomInPlace,
  refuseWrites,
  setCeiling,
  shrinkTo,
} from "./kernel/table/room";
export { setMaxMemory } from "./kernel/table/max-memory";
export { ceilingError } from "./kernel/reply";

// @ts-ignore: decorator
@global
const KERNEL_OF_RING: bool = true;

/**
 * Resets the kernel for first use or reuse, removing all entries, connections and contexts.
 * `ceilingBytes` limits the linear memory. `seedLow` and `seedHigh` are the secret 128-bit seed of
 * the table's hash function. If `tombstones` is 1, deletions leave tombstones.
 */
export function reset(ceilingBytes: u32, seedLow: u64, seedHigh: u64, tombstones: u32): void {
  pagesInit(ceilingBytes);
  arenaInit();
  tableInit();
  walkInit();
  observersInit();
  watchedInit();
  listingInit();
  detachedInit();
  changesInit();
  digestsInit();
  gravesInit();
  blockCacheInit();
  filterElementsInit();
  evictionsInit();
  readKeysInit();
  revivedInit();
  overfilledInit();
  tombstonesInit(tombstones != 0);
  entriesInit();
  awaitedInit();
  expiredFieldsInit();
  fieldEventsInit();
  dirtyKeysInit();
  setLogVersion(NO_LOG);
  collectionBlocksInit();
  releaseInit();
  readersInit();
  blockCompactionInit();
  goneInit();
  statesInit();
  removedInit();
  journalInit();
  trackingInit();
  originsInit();
  undoInit();
  encodedInit();
  setRingFormat(1);
  sweepInit();
  floorsInit();
  connectionsInit();
  roomInit();
  callsInit();
  limitsInit();
  countersInit();
  ringCountersInit();
  linksInit();
  ringInit();
  resetClock();
  siphashSeed(seedLow, seedHigh);
  randomInit(seedLow ^ seedHigh);
  setNow(0);
}

/** Sets the maximum length of an argument and of a value, in bytes. */
export function setLimits(maxBulk: u32): void {
  setMaxBulkBytes(maxBulk);
  setMaxValueBytes(maxBulk);
}

/** Returns a counter by index. The indexes are listed in src/base/layouts/table.ts. */
export function counter(index: u32): f64 {
  switch (index) {
    case COUNTER.usedBytes:
      return <f64>usedBytes();
    case COUNTER.liveBytes:
      return <f64>(liveBytes + blockBytes);
    case COUNTER.segments:
      return <f64>segments;
    case COUNTER.tablePages:
      return <f64>tablePages;
    case COUNTER.expired:
      return <f64>expiredEntries;
    case COUNTER.evicted:
      return <f64>evictedEntries;
    case COUNTER.hits:
      return <f64>hits;
    case COUNTER.misses:
      return <f64>misses;
    case COUNTER.moved:
      return <f64>movedRecords;
    case COUNTER.maxValueBytes:
      return <f64>maxValueBytes;
    case COUNTER.plainErrors:
      return <f64>plainErrors;
    case COUNTER.wrongTypeErrors:
      return <f64>wrongTypeErrors;
    case COUNTER.outOfMemoryErrors:
      return <f64>outOfMemoryErrors;
    case COUNTER.changes:
      return <f64>changes;
    case COUNTER.indexBytes:
      return <f64>chargedTableBytes();
    case COUNTER.expiredFields:
      return expiredFields;
    case COUNTER.removedElements:
      return removedElements;
  }
  return NaN;
}

/** Returns the number of tombstones in a database. */
export function tombstoneCount(database: u32): u32 {
  return tableTombstones(database);
}

/** Returns the number of keys in a database that have an expiry time. */
export function volatileCount(database: u32): u32 {
  return tableVolatile(database);
}
