// The exports with which the host repairs merge states and frees their tombstones.

export { assumeEvictions, noteConfirmed, setEvictionRole, takeEvictedUnconfirmed } from "../table/evictions";
export { holdTombstone, horizonAt, noteDelivered, noteRemovalsDelivered, takeOldestMerged } from "../table/graves";
export { listReads, noteRead, readKeysStart, readKeysTake } from "../table/read-keys";
export { evictConfirmed } from "../table/region-cache";
export { insistOnRemovals } from "../table/room";
export { freeRemoved, freeRemovedAt } from "./freeing";
export { overfilledStart, overfilledTake } from "./overfilled-filters";
export { revivedStart, revivedTake } from "./revived";
export { encodeBuried, scanRemoved, scanSelect, scanState } from "./scan";
