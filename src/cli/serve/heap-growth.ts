// Gives the heap of a ring member room to grow between full garbage collections. The data is outside
// the heap, which is therefore so small that the buffers of replication would cause one full
// collection after another. The flag applies to the whole process, so embedded nodes never set it.

const FLAG = "--heap-growing-percent";
const MAX_PERCENT = 400;
/** The most that the flag lets the heap grow, in bytes and as a share of the heap's limit. */
const MAX_GROWTH = { bytes: 256 * 1024 * 1024, share: 1 / 8 } as const;
const CHECK_MS = 1000;

/** Sets the flag, and adapts it to the size of the heap for as long as the process runs. */
export function allowHeapGrowth(): void {
  const { versions, execArgv } = process;
  if ("bun" in versions || "deno" in versions) return;
  if (execArgv.some((word) => word.replaceAll("_", "-").startsWith(FLAG))) return;
  const v8 = process.getBuiltinModule("node:v8");
  let current = 0;
  const adapt = (): void => {
    const heap = v8.getHeapStatistics();
    const percent = growthPercent(heap.used_heap_size, heap.heap_size_limit);
    if (percent !== current) v8.setFlagsFromString(`${FLAG}=${percent}`);
    current = percent;
  };
  adapt();
  setInterval(adapt, CHECK_MS).unref();
}

/** Returns the value of the flag. 0 leaves a large heap, as with search indexes, to V8's own rule. */
export function growthPercent(usedBytes: number, limitBytes: number): number {
  const growthBytes = Math.min(MAX_GROWTH.bytes, MAX_GROWTH.share * limitBytes);
  return Math.min(MAX_PERCENT, 100 * Math.floor(growthBytes / usedBytes));
}
