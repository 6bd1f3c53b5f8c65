// Entry point of types.wasm, the kernel of a standalone node: the key table and feed(), with all
// data types.

import { COUNTER } from "./generated/table";
import { blockBytes, blocksInit } from "./kernel/collections/blocks";
import { readersInit } from "./kernel/collections/readers";
import { releaseInit } from "./kernel/collections/release";
import { arenaInit, liveBytes, movedRecords, segments } from "./kernel/records/arena";
import { callsInit, outOfMemoryErrors, plainErrors, wrongTypeErrors } from "./kernel/calls";
import { changes, resetClock, setNow } from "./kernel/clock";
import { maxValueBytes, setMaxValueBytes } from "./kernel/commands/command";
import { connectionsInit } from "./kernel/connection";
import { detachedInit } from "./kernel/table/detached";
import { changesInit } from "./kernel/disk/changes";
import { digestsInit } from "./kernel/table/digests";
import { entriesInit, evictedEntries, expiredEntries } from "./kernel/table/entries";
import { hits, misses } from "./kernel/table/lookups";
import { floorsInit } from "./kernel/records/floors";
import { blockCacheInit } from "./kernel/types/filters/block-cache";
import { filterElementsInit } from "./kernel/types/filters/elements";
import { gravesInit } from "./kernel/table/graves";
import { pagesInit } from "./kernel/memory/pages";
import { randomInit } from "./kernel/random";
import { limitsInit } from "./kernel/ring/limits";
import { usedBytes } from "./kernel/table/max-memory";
import { roomInit } from "./kernel/table/room";
import { siphashSeed } from "./kernel/records/key-hash";
import { blockCompactionInit } from "./kernel/table/block-compaction";
import { sweepInit } from "./kernel/table/sweep";
import { chargedTableBytes, tableInit, tablePages, tableVolatile } from "./kernel/table/table";
import { accessesInit } from "./kernel/table/accesses";
import { walkInit } from "./kernel/table/table-walk";
import { listingInit } from "./kernel/table/listing";
import { awaitedInit } from "./kernel/table/awaited";
import { dirtyKeysInit } from "./kernel/table/dirty-keys";
import { loneUndoInit } from "./kernel/table/lone-undo-log";
import { observersInit } from "./kernel/table/observers";
import { watchedInit } from "./kernel/table/watched";
import { expiredFields, expiredFieldsInit } from "./kernel/table/expired-fields";
import { fieldEventsInit } from "./kernel/table/field-events";
import { NO_LOG, setLogVersion } from "./kernel/log-version";
import { goneInit } from "./kernel/types/gone-members";
import { setMaxBulkBytes } from "./codec/resp-request";

export * from "./kernel/type-exports";
export { collectionTakeOut } from "./kernel/types/ranges";
export { collectionTake } from "./kernel/disk/restore-elements";

export { contentDigest, contentPlan, contentWorkLeft, recordDigest } from "./kernel/types/content-digest";
export { rangeDigest, rangeWork } from "./kernel/types/range-digest";
export { leastLikedRecord } from "./kernel/table/policies";
export { accessesList, accessesLoading, accessesMerge, accessesPause, accessesTake, accessesWalk } from "./kernel/table/accesses";
export { holdExpiry, setEvicting } from "./kernel/table/entries";
export { tableDeepen } from "./kernel/table/table-grow";
export { refusedBy, trustRecords } from "./kernel/table/graves";
export { connectionGive as connectionClose, connectionOpen } from "./kernel/connection";
export { contextClose, contextOpen, inputReserve } from "./kernel/context";
export { followStamp, holdStamp, observeStamp, setAccessTime, setCountsFrequency, setLoading, setNodeIndex, setNow } from "./kernel/clock";
export { callsBelow, callsOf, failedOf, rejectedOf } from "./kernel/calls";
export { countOnes } from "./kernel/commands/bits";
export { feed, resume, scan } from "./kernel/feed";
export { skipUnexpiring } from "./kernel/read-expiry";
export { rulesAddress } from "./kernel/rules";
export { setOmitsElements } from "./kernel/disk/elements";
export { changesBegin, changesEnd, changesFilled, changesForget, changesFrames, changesGather, changesLeftOut, changesLost, changesRoom, changesSeal, changesTaken, changesWait } from "./kernel/disk/changes";
export { entryLength, entrySeal } from "./kernel/disk/entry";
export { restoredRecords, restoreFrames, restoreStatus } from "./kernel/disk/restore";
export { hostChanged, hostCount, hostFind, hostFlush, hostFree, hostMaintain, hostRandom, hostRemove, hostRename, hostSetExpiry, hostWalk, hostWrite, tick, walkedCount } from "./kernel/host";
export { usedDatabases } from "./kernel/records/databases";
export { hostExchange } from "./kernel/table/exchange";
export { listingBegin, listingNext } from "./kernel/table/listing";
export { undoBegin, undoEnd, undoSaveKey } from "./kernel/lone-undo";
export { undoStop, undoWriting } from "./kernel/table/lone-undo-log";
export { undoSaveBytes } from "./kernel/table/undo-log";
export { hostWatch } from "./kernel/table/watched";
export { assertIntact } from "./kernel/intact";
export { freePages, keepWorkingRoom, liftCeiling, reserveForDisk, setMemoryBudget, startSmall, takePages } from "./kernel/memory/pages";
export { copiedBytes, copyCollections, copyChoose, copyNeeds, copyOnlyBy, copyWalk } from "./kernel/ring/replica/copy";
export { digest } from "./kernel/ring/replica/digest";
export { isTooFarAhead } from "./kernel/ring/limits";
export { hostApply, hostMint, lastStampSeen } from "./kernel/ring/port";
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

/**
 * Resets the kernel for first use or reuse, removing all entries, connections and contexts.
 * `ceilingBytes` limits the linear memory. `seedLow` and `seedHigh` are the secret 128-bit seed of
 * the table's hash function. In this kernel, deletions leave no tombstones.
 */
export function reset(ceilingBytes: u32, seedLow: u64, seedHigh: u64, _: u32): void {
  pagesInit(ceilingBytes);
  arenaInit();
  tableInit();
  walkInit();
  accessesInit();
  observersInit();
  watchedInit();
  awaitedInit();
  listingInit();
  detachedInit();
  changesInit();
  digestsInit();
  gravesInit();
  blockCacheInit();
  filterElementsInit();
  expiredFieldsInit();
  fieldEventsInit();
  dirtyKeysInit();
  loneUndoInit();
  setLogVersion(NO_LOG);
  goneInit();
  entriesInit();
  blocksInit();
  releaseInit();
  readersInit();
  blockCompactionInit();
  sweepInit();
  floorsInit();
  connectionsInit();
  roomInit();
  callsInit();
  limitsInit();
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

/** Lifts the limit on argument length. The limit that setLimits() set for values still applies. */
export function readAnyLength(): void {
  setMaxBulkBytes(u32.MAX_VALUE);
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
  }
  return NaN;
}

/** Returns the number of tombstones in a database, which is always 0 in this kernel. */
export function tombstoneCount(_: u32): u32 {
  return 0;
}

/** Returns the number of keys in a database that have an expiry time. */
export function volatileCount(database: u32): u32 {
  return tableVolatile(database);
}
