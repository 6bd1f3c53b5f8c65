// Sets the flags by which V8 paces its full garbage collections. They apply to the whole process, so
// only servers set them.

const GROWTH_FLAG = "--heap-growing-percent";
/** The growth of the heap between two collections while the process saves memory. */
const SAVING_PERCENT = 10;
/** The process runs this many times as long as a forced collection took before it forces the next. */
const REST_FACTOR = 100;

let wantedPercent = 0;
let isSaving = false;
let restsUntilMs = 0;
let collect: (() => void) | undefined;

/** Returns true if the command line of Node.js sets the heap's growth, which then stays as it is. */
export const isHeapGrowthGiven = (): boolean =>
  process.execArgv.some((word) => word.replaceAll("_", "-").startsWith(GROWTH_FLAG));

/** Lets the heap grow by a share between collections, unless memory is saved. 0 is V8's own rule. */
export function setHeapGrowth(percent: number): void {
  if (percent === wantedPercent) return;
  wantedPercent = percent;
  if (!isSaving) setGrowthFlag(percent);
}

/**
 * Makes collections frequent and compacting, or ends that. V8 paces them by the size of its heap, so
 * garbage alone could otherwise take the last free memory of a container.
 */
export function saveMemory(isOn: boolean): void {
  if (isOn === isSaving) return;
  isSaving = isOn;
  setGrowthFlag(isOn ? SAVING_PERCENT : wantedPercent);
  setFlag(isOn ? "--optimize-for-size" : "--no-optimize-for-size");
  // The flags take effect with the next collection.
  if (isOn) collectGarbage();
}

/** Runs a full collection, unless such collections would take over 1% of the process's time. */
export function collectGarbage(): void {
  const startMs = performance.now();
  if (startMs < restsUntilMs) return;
  collect ??= collector();
  collect();
  const endMs = performance.now();
  restsUntilMs = endMs + (endMs - startMs) * REST_FACTOR;
}

function collector(): () => void {
  const { Bun } = globalThis as { Bun?: { gc(isSynchronous: boolean): void } };
  if (Bun !== undefined) return () => Bun.gc(true);
  // Only contexts that are created after the flag have the function.
  setFlag("--expose-gc");
  return process.getBuiltinModule("node:vm").runInNewContext("gc");
}

function setGrowthFlag(percent: number): void {
  if (!isHeapGrowthGiven()) setFlag(`${GROWTH_FLAG}=${percent}`);
}

function setFlag(flag: string): void {
  if (!("bun" in process.versions)) process.getBuiltinModule("node:v8").setFlagsFromString(flag);
}
