// Keeps the garbage of a server small while its container is nearly full. V8 paces its collections by
// the size of its heap, so garbage alone could take the last free memory. The flags apply to the
// whole process, so embedded nodes never use this.

import { processBuffers } from "./process-buffers.ts";
import { processWide } from "./process-wide.ts";

const GROWTH_FLAG = "--heap-growing-percent";
/** The growth of the heap between two collections while the process saves memory. */
const SAVING_PERCENT = 10;
/** A collection is due when the heap has grown by this many bytes, or by this share, since the last. */
const GROWTH = { bytes: 3 * 1024 * 1024, share: 0.05 } as const;
/** A collection is also due when buffers, which are outside the heap, have grown by this many bytes. */
const BUFFER_GROWTH_BYTES = 8 * 1024 * 1024;
/** Buffers can be released without any growth. Collections for them take 1% of the time at most. */
const REST_FACTOR = 100;

/** The heap's growth applies to the whole process. Saving memory overrides the wanted percentage. */
const heapGrowth = () => processWide("heap-growth", () => ({ wantedPercent: 0, isSaving: false }));

export class HeapPacing {
  readonly #v8 = "bun" in process.versions ? undefined : process.getBuiltinModule("node:v8");
  #isSaving = false;
  #collect: (() => void) | undefined;
  #due = { heapBytes: 0, bufferBytes: 0, atMs: 0 };

  /** Makes collections frequent and compacting, or ends that. */
  saveMemory(isOn: boolean): void {
    if (isOn === this.#isSaving) return;
    this.#isSaving = isOn;
    this.#v8?.setFlagsFromString(isOn ? "--optimize-for-size" : "--no-optimize-for-size");
    const growth = heapGrowth();
    growth.isSaving = isOn;
    if (!isHeapGrowthGiven()) setHeapGrowth(growth.wantedPercent);
    // The flags take effect with the next collection.
    if (isOn) this.collectGarbage();
  }

  /** Frees unused buffers, and runs a full collection if one is due. It is cheap enough for each input. */
  collectGarbage(): void {
    processBuffers().empty();
    const startMs = performance.now();
    const { atMs, heapBytes, bufferBytes } = this.#due;
    if (startMs < atMs && this.#heapBytes < heapBytes && this.#bufferBytes < bufferBytes) return;
    this.#collect ??= this.#collector();
    this.#collect();
    const [endMs, bytes] = [performance.now(), this.#heapBytes];
    this.#due = {
      heapBytes: bytes + Math.max(GROWTH.bytes, bytes * GROWTH.share),
      bufferBytes: this.#bufferBytes + Math.max(BUFFER_GROWTH_BYTES, bytes * GROWTH.share),
      atMs: endMs + (endMs - startMs) * REST_FACTOR,
    };
  }

  /** The size of the old objects. Young objects have a space of a fixed size. */
  get #heapBytes(): number {
    const spaces = this.#v8?.getHeapSpaceStatistics() ?? [];
    return spaces.find(({ space_name }) => space_name === "old_space")?.space_used_size ?? 0;
  }

  get #bufferBytes(): number {
    return this.#v8?.getHeapStatistics().external_memory ?? 0;
  }

  #collector(): () => void {
    const { Bun } = globalThis as { Bun?: { gc(isSynchronous: boolean): void } };
    if (Bun !== undefined) return () => Bun.gc(true);
    // Only contexts that are created after the flag have the function.
    this.#v8!.setFlagsFromString("--expose-gc");
    return process.getBuiltinModule("node:vm").runInNewContext("gc");
  }
}

/** Returns true if the command line of Node.js sets the heap's growth, which then stays as it is. */
export const isHeapGrowthGiven = (): boolean =>
  process.execArgv.some((word) => word.replaceAll("_", "-").startsWith(GROWTH_FLAG));

/** Lets the heap grow by a share between full collections. 0 is V8's own rule. */
export function setHeapGrowth(percent: number): void {
  if ("bun" in process.versions) return;
  const growth = heapGrowth();
  growth.wantedPercent = percent;
  const flag = `${GROWTH_FLAG}=${growth.isSaving ? SAVING_PERCENT : percent}`;
  process.getBuiltinModule("node:v8").setFlagsFromString(flag);
}
