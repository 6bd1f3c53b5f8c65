/**
 * The LoadedTable of a standalone node. It fills a store before the node exists, so loading may
 * take any number of turns. The node then adopts that store without copying it:
 *
 *     const loader = new TableLoader({ kernel, runtime, log, settings });
 *     // The protocol calls reset() and take().
 *     const loaded = loader.finish();
 *     const node = new RingletNode({ kernel, runtime, log, settings, loaded });
 *
 * src/server/archived-values.ts applies `loaded.values`. Search indexes are built in the background
 * once the node has started.
 */

import { messageOf, RingletError } from "../../base/errors.ts";
import { FRAME_AT } from "../../base/layouts/frames.ts";
import { u32At } from "../../base/little-endian.ts";
import type { Logger } from "../../base/logger.ts";
import { nextTurn } from "../../base/next-turn.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { keysOf, matchesDigest } from "../../digest/table-digest.ts";
import { FRAME, FRAME_BYTES } from "../../link/frame.ts";
import { DEVICE_FRAME } from "../../store/changes/devices.ts";
import { loadWithoutCeiling, withoutCeiling } from "../../store/disk/ceiling.ts";
import { EntryRoom } from "../../store/disk/entries.ts";
import { denseWithin, EntryTaker, loadLimits } from "../../store/disk/entry-taker.ts";
import { EmbeddedStore, OutOfMemory } from "../../store/embedded-store.ts";
import type { KernelExports } from "../../store/kernel/kernel.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { TrapGuard } from "../../store/kernel/trap-guard.ts";
import { CATALOG_FRAME } from "../../store/search/index-catalog.ts";
import { resultOf } from "../../store/slices/computation.ts";
import type { LoadedTable } from "../archived-table.ts";
import { type ServerValues, takeValue, VALUE_FRAME } from "./server-values.ts";
import { TableArchive } from "./table-archive.ts";
import { standaloneSource } from "./table-source.ts";

export interface TableLoaderParts {
  /** An instance of types.wasm that nothing else uses yet. */
  readonly kernel: KernelExports;
  readonly runtime: Runtime;
  /** The logger and the settings of the node that will adopt the store. */
  readonly log: Logger;
  readonly settings: Settings;
  /** A table with more keys is not compared with digests. The default suits a node that is starting. */
  readonly maxVerifiedKeys?: number;
  /** The bytes of pages above which the memory of overwritten data is reclaimed during the load. */
  readonly denseBytes?: number | undefined;
}

/** The result of loading. It can be passed as NodeParts.loaded, or to a StagingNode. */
export interface LoadedData {
  readonly kernel: KernelExports;
  readonly store: EmbeddedStore;
  readonly traps: TrapGuard;
  readonly values: ServerValues;
}

interface Attempt {
  readonly store: EmbeddedStore;
  readonly taker: EntryTaker;
  readonly room: EntryRoom;
  readonly values: ServerValues;
}

/** The size of the frames that are copied into the kernel together, unless one is longer. */
const RUN_BYTES = 512 * 1024;
const SECRET_BYTES = 16;
/** The digest of this many keys takes about 10 ms. */
const QUICK_KEYS = 50_000;

export class TableLoader implements LoadedTable {
  readonly #parts: TableLoaderParts;
  readonly #traps: TrapGuard;
  readonly #kernel: KernelExports;
  #attempt: Attempt | undefined;
  #isFinished = false;

  constructor(parts: TableLoaderParts) {
    this.#parts = parts;
    this.#traps = new TrapGuard(parts.log);
    this.#kernel = this.#traps.watch(parts.kernel);
  }

  reset(): void {
    this.#attempt = undefined;
    this.#current();
  }

  take(frames: Uint8Array): void {
    const attempt = this.#current();
    attempt.store.setNow(this.#parts.runtime.now());
    let isValid: boolean;
    try {
      isValid = withoutCeiling(this.#kernel, () => takeFrames(attempt, frames));
    } catch (error) {
      throw error instanceof OutOfMemory ? error : damaged(messageOf(error), error);
    }
    if (!isValid) throw damaged("a frame is malformed");
  }

  /** The table so far. */
  get store(): EmbeddedStore {
    return this.#current().store;
  }

  async matches(digest: string): Promise<boolean | undefined> {
    const { runtime, maxVerifiedKeys = QUICK_KEYS } = this.#parts;
    if (keysOf(this.store) > maxVerifiedKeys) return undefined;
    for (const steps = matchesDigest(this.store, digest); ; await nextTurn(runtime)) {
      const { done, value } = steps.next();
      if (done) return value;
    }
  }

  /** Ends loading, and drops the collections that have expired. The loader cannot be used again. */
  finish(): LoadedData {
    const { store, taker, room, values } = this.#current();
    this.#isFinished = true;
    store.setNow(this.#parts.runtime.now());
    loadWithoutCeiling(this.#kernel, () => {
      resultOf(taker.endFiles());
      room.release();
    });
    return { kernel: this.#parts.kernel, store, traps: this.#traps, values };
  }

  #current(): Attempt {
    if (this.#isFinished) throw new Error("the loaded table is already in use");
    if (this.#attempt !== undefined) return this.#attempt;
    const { runtime, settings, denseBytes } = this.#parts;
    const ceilingBytes = settings.get("ceilingBytes");
    // The new hash function also keeps the keys, which arrive in hash order, from clustering.
    const secret = runtime.randomBytes(SECRET_BYTES);
    const store = new EmbeddedStore(this.#kernel, secret, {
      ceilingBytes,
      databases: MAX_DATABASES,
    });
    store.trackAccessesFor(settings.get("maxMemoryPolicy"));
    const taker = new EntryTaker(store, denseWithin(loadLimits(ceilingBytes), denseBytes));
    taker.beginFiles();
    this.#attempt = { store, taker, room: new EntryRoom(store), values: {} };
    return this.#attempt;
  }
}

/** Returns the archive of loaded data that no node uses, for writing it to another prefix. */
export function archiveOfLoaded({ store, values }: LoadedData, runtime: Runtime): TableArchive {
  return new TableArchive({
    runtime,
    source: standaloneSource(store),
    values: { read: (kind) => values[kind], onChange: () => {} },
    isFrozen: true,
  });
}

/** Returns false if a frame is malformed. */
function takeFrames(attempt: Attempt, frames: Uint8Array): boolean {
  let runFrom = 0;
  for (let at = 0; at < frames.length;) {
    const left = frames.length - at;
    const length = left < FRAME_BYTES.header ? 0 : u32At(frames, at);
    if (length < FRAME_BYTES.header || length > left) return false;
    const type = frames[at + FRAME_AT.type]!;
    const isValue = type === VALUE_FRAME;
    if (isValue || at + length - runFrom > RUN_BYTES) {
      if (!takeRun(attempt, frames.subarray(runFrom, at))) return false;
      runFrom = isValue ? at + length : at;
    }
    if (isValue ? !takeValue(attempt.values, frames.subarray(at, at + length)) : !isOfTable(type)) {
      return false;
    }
    at += length;
  }
  return takeRun(attempt, frames.subarray(runFrom));
}

const isOfTable = (type: number): boolean =>
  type === FRAME.write || type === FRAME.floor || type === DEVICE_FRAME || type === CATALOG_FRAME;

function takeRun({ store, taker, room }: Attempt, frames: Uint8Array): boolean {
  const { length } = frames;
  if (length === 0) return true;
  const address = room.take(length);
  store.memory.bytes.set(frames, address);
  if (!taker.take({ from: 0, address, length })) return false;
  taker.checkLimits(length);
  return true;
}

const damaged = (reason: string, cause?: unknown): RingletError =>
  new RingletError(
    "BUCKET_DAMAGED",
    `the data in the bucket cannot be loaded: ${reason}. Nothing in the bucket was changed. Restore an earlier time into a new prefix`,
    { cause },
  );
