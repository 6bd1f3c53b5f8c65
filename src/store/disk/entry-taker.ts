/**
 * Applies the entries of data files to a table, and records the file metadata that they contain.
 */

import { RESTORE } from "../../base/layouts/disk.ts";
import { AUX } from "../../base/layouts/frames.ts";
import type { Pausable } from "../../base/pausable.ts";
import { decodeWrite, FRAME_BYTES, frameHead } from "../../link/frame.ts";
import { DEVICE_FRAME, devicesOf } from "../changes/devices.ts";
import { type EmbeddedStore, OutOfMemory } from "../embedded-store.ts";
import { applyFrame } from "../replication/apply.ts";
import { CATALOG_FRAME, catalogOf } from "../search/index-catalog.ts";
import { resultOf } from "../slices/computation.ts";
import type { EntryReader, FileEntry } from "./entries.ts";
import { type Facts, FILE_FRAME, readFacts } from "./files.ts";
import { takeChangedHash } from "./host-values.ts";
import { SLICE_FRAME, SliceLoader } from "./slice-log.ts";

/** Bounds on the memory of a table that is loaded from files, in bytes. */
export interface LoadLimits {
  /** Above this, the memory of deleted and overwritten data is reclaimed. */
  readonly usualBytes: number;
  /** If the data takes more than this, loading fails. */
  readonly maxBytes: number;
}

export const NO_LOAD_LIMITS: LoadLimits = {
  usualBytes: Number.POSITIVE_INFINITY,
  maxBytes: Number.POSITIVE_INFINITY,
};

/**
 * Returns the memory limits for loading. Data that fit below the ceiling can need more memory while
 * it is loaded, because the table file and the later changes overlap in time, and the memory layout
 * differs. Only data that cannot have been written under the configured limits is rejected.
 */
export function loadLimits(
  ceilingBytes: number,
  sharedBytes = Number.POSITIVE_INFINITY,
  maxBytes = Math.min(3 * ceilingBytes, 1.25 * sharedBytes),
): LoadLimits {
  return { usualBytes: 0.875 * Math.min(ceilingBytes, sharedBytes), maxBytes };
}

/** Returns limits under which memory is reclaimed from `bytes` on at the latest. */
export const denseWithin = (limits: LoadLimits, bytes = Number.POSITIVE_INFINITY): LoadLimits => ({
  ...limits,
  usualBytes: Math.min(limits.usualBytes, bytes),
});

/** The kernel trapped while it loaded an entry. The store must not be used any more. */
export class EntryTrap extends Error {
  /** The offset of the entry in its file. */
  readonly from: number;

  constructor(from: number, cause: Error) {
    super(cause.message, { cause });
    this.from = from;
  }
}

/** Bytes of entries between two checks of the limits. */
const CHECK_BYTES = 1024 * 1024;
/** Bytes of entries between two chances to pause. */
const STEP_BYTES = 64 * 1024;

export class EntryTaker {
  readonly #store: EmbeddedStore;
  readonly #limits: LoadLimits;
  readonly #slices = new SliceLoader();
  #uncheckedBytes = 0;
  /** The most recent metadata in the file. */
  facts: Facts | undefined;
  /** True if the last frame was END. */
  isEnded = false;

  constructor(store: EmbeddedStore, limits = NO_LOAD_LIMITS) {
    this.#store = store;
    this.#limits = limits;
  }

  /** Call before loading files: a later entry may extend an expiry that has passed by now. */
  beginFiles(): void {
    if (!this.#store.hasRingKernel) this.#store.types.deferExpiry();
  }

  /** Call between the files of two processes. Resolves the long writes that the first left open. */
  *endRun(): Pausable<void> {
    yield* this.#slices.endRun(this.#store);
    yield* this.#takeCommitted();
  }

  /** Call after the last file. Drops the collections whose expiry was not extended. */
  *endFiles(): Pausable<void> {
    const store = this.#store;
    if (store.hasRingKernel) return yield* this.endRun();
    for (const { index } of store.databases) {
      let cursor = store.types.dropDeferred(index, 0);
      for (; cursor !== 0; cursor = store.types.dropDeferred(index, cursor)) yield;
    }
  }

  /**
   * Loads entries until the reader has no further whole one. Stops early at an entry that is
   * malformed or whose offset is in `skipped`, and returns that offset. Throws OutOfMemory and
   * EntryTrap.
   */
  *takeAll(reader: EntryReader, skipped: readonly number[] = []): Pausable<number | undefined> {
    this.isEnded = false;
    this.facts = undefined;
    let pausedAt = reader.position;
    for (let entry = reader.next(); entry !== undefined; entry = reader.next()) {
      try {
        if (skipped.includes(entry.from) || !(yield* this.#takeEntry(entry))) return entry.from;
        this.checkLimits(entry.length);
      } catch (error) {
        throw error instanceof WebAssembly.RuntimeError ? new EntryTrap(entry.from, error) : error;
      }
      if (reader.position - pausedAt < STEP_BYTES) continue;
      pausedAt = reader.position;
      yield;
    }
    return undefined;
  }

  /** Call after take(). Throws OutOfMemory if the data exceeds the limits. */
  checkLimits(entryBytes: number): void {
    this.#uncheckedBytes += entryBytes;
    if (this.#uncheckedBytes < CHECK_BYTES) return;
    this.#uncheckedBytes = 0;
    // Idle nodes that share the memory are unloaded as this table grows.
    this.#store.takeShare();
    const { kernel } = this.#store;
    const { usualBytes, maxBytes } = this.#limits;
    if (kernel.shrinkTo(usualBytes) !== 0 || kernel.heldBytes() <= maxBytes) return;
    throw new OutOfMemory(
      "OOM",
      `the stored data needs more than ${Math.floor(maxBytes)} bytes of memory, far more than this node may use; nothing was changed. Raise ${this.#store.advice?.loadLimits ?? "--memory-ceiling (ceilingBytes), and in a Durable Object isolateMemoryBytes"}`,
    );
  }

  /** Applies an entry. Returns false if one of its frames is malformed. Throws OutOfMemory. */
  take(entry: FileEntry): boolean {
    return resultOf(this.#takeEntry(entry));
  }

  #takeEntry({ address, length }: FileEntry): Pausable<boolean> {
    this.isEnded = false;
    return this.#takeFrames(address, length);
  }

  *#takeCommitted(): Pausable<void> {
    for (const slice of this.#slices.committed.splice(0)) {
      yield* this.#takeFrames(this.#store.place(slice).pointer, slice.length);
      this.checkLimits(slice.length);
      yield;
    }
  }

  *#takeFrames(address: number, length: number): Pausable<boolean> {
    const { kernel, memory } = this.#store;
    const end = address + length;
    let at = address;
    for (;;) {
      at = kernel.restoreFrames(at, end) >>> 0;
      const status = kernel.restoreStatus();
      if (status === RESTORE.done) return true;
      if (status === RESTORE.noMemory) throw this.#store.outOfMemory();
      if (status === RESTORE.broken) return false;
      const frame = memory.bytes.slice(at, at + frameHead(memory.bytes, at).length);
      this.#takeFrame(frame);
      // On a standalone node, the next frames may build on the slices.
      if (this.#slices.committed.length !== 0) yield* this.#takeCommitted();
      at += frame.length;
    }
  }

  /** Returns the file metadata in an entry, without applying the entry. */
  factsIn({ address, length }: FileEntry): readonly Facts[] {
    const { bytes } = this.#store.memory;
    const facts: Facts[] = [];
    for (let at = address; at < address + length;) {
      const head = frameHead(bytes, at);
      if (head.length < FRAME_BYTES.header) break;
      if (head.type === FILE_FRAME.facts) facts.push(readFacts(bytes.slice(at, at + head.length)));
      at += head.length;
    }
    return facts;
  }

  #takeFrame(frame: Uint8Array): void {
    const store = this.#store;
    const { type, aux } = frameHead(frame);
    if (type === FILE_FRAME.facts) this.facts = readFacts(frame);
    else if (type === FILE_FRAME.end) this.isEnded = true;
    else if (type === DEVICE_FRAME) devicesOf(store).load(frame);
    else if (type === CATALOG_FRAME) catalogOf(store).load(frame);
    else if (type === SLICE_FRAME) this.#slices.load(frame);
    else if (aux === AUX.part) takeChangedHash(store, decodeWrite(frame));
    else if (applyFrame(store, frame) === "noMemory") throw store.outOfMemory();
  }
}
