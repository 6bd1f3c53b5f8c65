/**
 * Answers whether a node can store a snapshot. `ringlet snapshot import` asks this before it sends
 * the first stream, because a node applies each stream without knowing those that follow.
 *
 * The question is a stream of its own, which changes nothing. It is SIZE_LIST_HEAD followed by one
 * RESP array for each key:
 *
 *   database, key, bytes in a standalone or strict database, bytes in a ring, and
 *   the ring format that the key needs, minus 1
 *
 * A key may be listed several times, and its sizes then add up.
 *
 * The last array has one item. Its words are MEASURES, the spread of the data (store/capacity.ts)
 * outside and inside a ring, and the size of the longest write.
 */

import { latin1 } from "../base/latin1.ts";
import { MEMORY } from "../base/layouts/table.ts";
import { RING_FORMAT, type RingFormatName } from "../base/ring-format.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import { shownKey } from "../base/shown-key.ts";
import type { RespRequestFace } from "../codec/resp-request.ts";
import { MAX_SPREAD, pageCapacityOf } from "../store/capacity.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KnownKeys } from "./commands/known-keys.ts";
import { readCommands } from "./commands/read-commands.ts";
import { EntropyError } from "./entropy-error.ts";
import { freeMemory, lackOfMemory, type MemoryState, withIndexesOf } from "./free-memory.ts";
import { databaseRefusal, typesRefusal } from "./needed-formats.ts";
import { isSizeList, MEASURES } from "./size-list-head.ts";
import { NOTHING_TAKEN, type StreamBytes, type StreamSink, type TakenStream } from "./snapshot.ts";
import { badRecord } from "./snapshot-body.ts";
import { nextTurn } from "./turns.ts";

const FORMAT_NAMES = Object.keys(RING_FORMAT) as readonly RingFormatName[];

export interface FitCheckParts {
  readonly runtime: Runtime;
  readonly settings: Settings;
  readonly codec: Pick<RespRequestFace, "parseRequests">;
  /** The table of the databases that are not strict. */
  readonly ownStore: EmbeddedStore | undefined;
  /** Returns the store of a database, or undefined if its memory cannot be checked here. */
  storeOf(database: number): EmbeddedStore | undefined;
  /** Returns whether this member stores a key. */
  holds(key: Uint8Array, database: number): boolean;
}

/** Answers size lists, and passes all other streams on. */
export class FitCheck implements StreamSink {
  readonly #parts: FitCheckParts;
  readonly #others: StreamSink;

  constructor(parts: FitCheckParts, others: StreamSink) {
    this.#parts = parts;
    this.#others = others;
  }

  /** Rejects with EntropyError ENTROPY_DOES_NOT_FIT for a size list that does not fit. */
  async take(stream: StreamBytes, from: string): Promise<TakenStream> {
    if (!(await isSizeList(stream))) return this.#others.take(stream, from);
    const { peaks, measures, filled } = await this.#measure(stream);
    const [plainSpread = MAX_SPREAD, ringSpread = MAX_SPREAD, longestBytes = 0] = measures;
    for (const [store, peak] of peaks) {
      const isRing = store.replicated;
      const spread = isRing ? ringSpread : plainSpread;
      const memoryNow = () => withIndexesOf(filled, this.#memoryOf(store));
      const fits = () => {
        const memory = memoryNow();
        // A write is in the kernel's memory twice for a moment, which --maxmemory does not count.
        const belowCeiling = freeMemory({ ...memory, maxMemoryBytes: 0 }, spread).bytes;
        return peak <= Math.min(freeMemory(memory, spread).bytes, belowCeiling - longestBytes);
      };
      // Flushed keys count as used memory until they are freed.
      while (!fits() && store.free()) await nextTurn(this.#parts.runtime);
      if (peak === 0 || fits()) continue;
      throw misfit(lackOfMemory(peak + longestBytes, memoryNow(), { spread, isRing }));
    }
    return NOTHING_TAKEN;
  }

  #memoryOf(store: EmbeddedStore): MemoryState {
    const { settings, ownStore } = this.#parts;
    return {
      usedBytes: store.counter("usedBytes"),
      maxMemoryBytes: settings.memoryLimitBytes,
      ceilingBytes: settings.get("ceilingBytes"),
      evicts: settings.get("maxMemoryPolicy") !== "noeviction",
      pages: {
        capacityBytes: pageCapacityOf(store === ownStore ? store : undefined, settings),
        heldBytes: store.kernel.heldBytes(),
      },
    };
  }

  /**
   * Returns the peak growth of each store during the import in bytes, the numbers after MEASURES, and the
   * empty databases that get keys.
   */
  async #measure(stream: StreamBytes) {
    const { runtime, codec, storeOf, holds } = this.#parts;
    const known = new KnownKeys(new DataView(runtime.randomBytes(4).slice().buffer).getUint32(0));
    const totals = new Map<EmbeddedStore, number>();
    const peaks = new Map<EmbeddedStore, number>();
    const filled = new Set<number>();
    let last = { index: 0, count: 1 };
    let measures: number[] = [];
    for await (const entries of readCommands(codec, stream)) {
      for (const entry of entries) {
        if (entry.length === 1) {
          const [name, ...numbers] = latin1(entry[0]!).split(" ");
          if (name === MEASURES) measures = numbers.map(Number);
          continue;
        }
        if (entry.length !== 5)
          throw badRecord("an entry of the size list does not have five items");
        const key = entry[1]!;
        const [index, bytes, ringBytes] = [0, 2, 3].map((at) => Number(latin1(entry[at]!)));
        const store = storeOf(index!);
        if (store !== undefined && index! > last.index)
          last = { index: index!, count: store.databases.length };
        const database = store?.databases[index!];
        if (store === undefined || database === undefined) continue;
        const refusal = typesRefusal(store, FORMAT_NAMES[Number(latin1(entry[4]!))] ?? "initial");
        if (refusal !== undefined) {
          throw misfit(`database ${index} cannot store the key ${shownKey(key)}: ${refusal}`);
        }
        if (!holds(key, index!)) continue;
        if (database.size === 0) filled.add(index!);
        const old = known.add(index!, key) ? database.peek(store.place(key)) : 0;
        const freed =
          old === 0 ? 0 : database.recordBytes(old) + database.objectBytes(old) + MEMORY.slotBytes;
        const total = (totals.get(store) ?? 0) + (store.replicated ? ringBytes! : bytes!) - freed;
        totals.set(store, total);
        peaks.set(store, Math.max(peaks.get(store) ?? 0, total));
      }
      await nextTurn(runtime);
    }
    const lack = databaseRefusal(last.index, last.count);
    if (lack !== undefined) throw misfit(lack);
    return { peaks, measures, filled };
  }
}

const misfit = (reason: string): EntropyError =>
  new EntropyError("ENTROPY_DOES_NOT_FIT", `nothing of the snapshot was applied: ${reason}`);
