// The kernel's exports for forwarding and executing runs. src/ring/commands/batches/run-kernel.ts has their
// TypeScript interface.

export { failCall } from "../../calls";
export { encodedTombstones, encodeRemoval } from "../../merge/removal-tombstones";
export { mayBeAwaited } from "../../table/awaited";
export { defersPop, isSlicedPop, selectCopy, setRemovalMode } from "../../types/long-removal";
export { observeWrites } from "../coordinate/client";
export { allowRunCommands, countRunFailed, gatherRun, hasHostReads, hasScriptSources, isWatchedRun, listRunGroups, returnRun } from "../coordinate/forward";
export { crossTagCount, hasOnlyTagOf, refuseCrossTag, splitTransactions } from "../coordinate/cross-tag";
export { countLocked, countServed } from "../coordinate/served-keys";
export { mayBeSole, setSoleRun, soleSetOfKey } from "../coordinate/sole";
export { addToCounter } from "../counters";
export { countLatency } from "../latency";
export { executeRun } from "./execute";
export { compareVersions, digestVersions, fillVersions, findGroups, listRunKeys } from "./key-lists";
export { defineRunCommand } from "./run-commands";
export { hasOneKey } from "./run-reader";
