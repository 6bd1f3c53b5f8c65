// The functions on collections that both kernels export. See src/store/kernel/kernel-types.ts.

export {
  collectionBelow,
  collectionFind,
  collectionHold,
  collectionLosses,
  collectionNeeds,
  collectionOpen,
  collectionRead,
  collectionReopen,
  collectionRootBytes,
  collectionSize,
  collectionStep,
  collectionStepped,
  listLeafAt,
  listLeafNumber,
} from "./types/host";
export { allowKept as collectionAllow, endReading as collectionRelease } from "./collections/readers";
export { tell as collectionTell, tellingOf, toldEnd } from "./commands/elements";
export { bytesOf as collectionBytes, collectionCopy, copyDrop, copyEnd, copyLeaves, copyNodes } from "./types/copy";
export { digestElements, digestFieldExpiry, digestKeys, digestReached, digestWorkLeft, storeDigest } from "./types/logical-digest";
export { forgetOpen as collectionForget } from "./types/gone-members";
export { findFrom as listSearch } from "./commands/list-search";
export { insertElement as listInsert, removeElement as listRemove } from "./types/lists";
export { putSlice as collectionSlice, putWhole as collectionFrame, sliceBytes as collectionSliceBytes, wholeBytes as collectionFrameBytes } from "./disk/elements";
export { deferExpiry, dropDeferred } from "./disk/restore-elements";
export { settle as collectionSettle } from "./types/collection";
export { moduleFind, moduleFoundLength, modulePut, moduleRemove } from "./types/modules";
export { readBits as filterRead } from "./types/filters/bits";
export { filterCreate, filterOpen, filterPlan, filterSettle, filterWrite } from "./types/filters/filter";
export { fieldExpire, fieldExpiry } from "./types/fields";
export { createStream as streamMake, putEntry as streamPut, rankOfName as streamRank, removeFrom as streamRemove } from "./types/streams";
export { streamIsLarge, streamMergedFrom, streamRemovedAt, streamStamps } from "./types/streams";
export { streamOrigin, streamSkip, streamWriter } from "./types/stream-origins";
export { fieldEventsEnable, fieldEventsLength, fieldEventsTake } from "./table/field-events";
export { dirtyLength, dirtyPrefixes, dirtyTake, dirtyTakeStale } from "./table/dirty-keys";
export { firstFieldExpiry } from "./table/expired-fields";
export { hasSparseBlocks } from "./table/block-compaction";
export { walkBlocks } from "./table/block-walk";
export { earliestExpiry } from "./table/sweep";
export { setLogVersion } from "./log-version";
export { setPacked } from "./types/encoding";
export { nestedGet, nestedPut, nestedRun, ranLarge, ranLargeLength, ranLength, runFor, unreadKind, unreadNumber } from "./run";
export { handedCommand, runHanded, scannedArgc, scannedArgv, scannedEnd, scanOn, scanTransaction } from "./handed";
export { randomBelow, randomSeed, randomState, replicatedRandomBelow } from "./random";
export { xxh3 } from "./xxh3";
export { awaitHash, readyKeys, takeReady } from "./table/awaited";
export { hashOfKey, hostNode, hostObserve, hostPeek } from "./host";
export { floorNodeOf, floorOf, floorsInit as forgetFloors } from "./records/floors";
export { collectionPart, collectionPartBytes } from "./merge/parts";
export { setFloor } from "./merge/flush";
export { tableFieldsOnly as fieldsOnlyCount, tableWithFields as withFieldsCount } from "./table/table";
