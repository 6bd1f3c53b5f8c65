// Limits the memory of building an index. The memory limit refuses writes, but one FT.CREATE can
// index many times that much from the existing keys.

import type { Advice } from "../../base/advice.ts";
import { CommandError } from "../../store/command.ts";
import type { IndexHeap } from "./heap.ts";
import type { SearchParts } from "./parts.ts";

/** Writes are indexed after they were accepted, and a restart must be able to rebuild that excess. */
const TOLERATED_BYTES = 4 * 1024 * 1024;

/**
 * Returns false if a Durable Object has outgrown its isolate, or if the indexes alone exceed
 * maxmemory and eviction may not shrink them.
 */
export function hasMemoryToBuild({ store, settings }: SearchParts, indexBytes: number): boolean {
  const bytes = indexBytes - TOLERATED_BYTES;
  const { sharedLimitBytes = Number.POSITIVE_INFINITY } = store;
  if (bytes + store.counter("usedBytes") > sharedLimitBytes) return false;
  const limitBytes = settings.memoryLimitBytes;
  if (limitBytes === 0 || bytes <= limitBytes) return true;
  return settings.get("maxMemoryPolicy").startsWith("allkeys");
}

export const buildPaused = (heap: IndexHeap, advice: Advice | undefined): CommandError =>
  new CommandError(
    heap.hasSpace
      ? `OOM the index is incomplete, because the indexes exceed the memory limit; the keys are unchanged. Indexing continues if you raise ${advice?.indexLimits ?? "maxmemory (or isolateMemoryBytes in a Worker)"}, delete documents or drop an index`
      : "OOM the index is incomplete, because the indexes have filled their share of the JavaScript heap; the keys are unchanged. Restart Node.js with a higher --max-old-space-size, delete documents or drop an index",
  );
