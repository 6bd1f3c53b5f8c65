// Reads a large collection for a snapshot, as one state that its key really had. The parts are
// staged first, so that a slow receiver does not prolong the time for which old elements are retained.

import { STATE_AT } from "../base/layouts/merge-states.ts";
import type { Runtime } from "../base/runtime.ts";
import type { StoredDigest } from "../digest/key-digest.ts";
import { KeyDigester } from "../digest/stored-digest.ts";
import { decodeWrite } from "../link/frame.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { FrozenParts, PART_BYTES } from "../store/replication/frozen-parts.ts";
import { splitFrames } from "../store/replication/state-frames.ts";
import { scanTombstones } from "../store/replication/state-scan.ts";
import { BODY_HEAD, readFrames } from "./snapshot-body.ts";
import { StagedBytes, type Staging } from "./staged-bytes.ts";
import { nextTurn } from "./turns.ts";

export interface LargeValueParts {
  readonly store: EmbeddedStore;
  readonly runtime: Pick<Runtime, "after" | "monotonic" | "now">;
  readonly staging: Staging;
  /** True for the merge states of a ring, and false for plain elements. */
  readonly asState: boolean;
  readonly withDigests: boolean;
  /** Returns a promise while a key shows a part of a change, which no client can see. */
  changing(database: number, key: Uint8Array): Promise<void> | undefined;
}

/**
 * How long each attempt reads before clients may run, in ms. An attempt fails only if writes need
 * the memory of the old elements. The last one always succeeds.
 */
const TURNS_MS = [2, 20, 200, Number.POSITIVE_INFINITY];

export class LargeValue {
  /** The time up to which expiries had been applied. */
  time = 0;
  /** Undefined if the key has only tombstones, or if no digest was requested. */
  digest: StoredDigest | undefined;
  readonly #parts: LargeValueParts;
  readonly #tombstones: StagedBytes;
  #elements: StagedBytes;
  #head: Uint8Array | undefined;
  #count = 0;

  /** The caller must call release(). */
  constructor(parts: LargeValueParts) {
    this.#parts = parts;
    this.#tombstones = this.#newStage();
    this.#elements = this.#newStage();
  }

  /** The number of parts. It includes those with tombstones once frames() has yielded them. */
  get count(): number {
    return this.#count;
  }

  /**
   * Reads the value. If the key no longer holds a collection, resolves to the result of `otherwise`,
   * which runs at that moment. Rejects with OutOfMemory or EntropyError ENTROPY_STAGING.
   */
  async read<T>(database: number, key: Uint8Array, otherwise: () => T): Promise<T | undefined> {
    const { store, asState, withDigests, changing } = this.#parts;
    if (asState) await this.#readTombstones(database, key);
    for (const turnMs of TURNS_MS) {
      while (changing(database, key) !== undefined) await changing(database, key);
      const frozen = FrozenParts.freeze(store, database, key, asState);
      if (frozen === undefined) return otherwise();
      let digester: KeyDigester | undefined;
      try {
        this.time = store.expiredUpTo;
        this.#head = frozen.head;
        digester = withDigests ? KeyDigester.begin(store, database, key) : undefined;
        const mayYield = frozen.isHeld ? turnMs : Number.POSITIVE_INFINITY;
        if (await this.#stage(frozen, digester, mayYield)) break;
      } finally {
        digester?.release();
        frozen.release();
      }
    }
    await this.#elements.settled();
    return undefined;
  }

  /** Yields the parts. */
  async *frames(): AsyncGenerator<Uint8Array> {
    for await (const frames of readFrames(this.#elements)) yield* frames;
    const head = this.#head!;
    const frozen = decodeWrite(head);
    for await (const frames of readFrames(this.#tombstones)) {
      for (const frame of frames) {
        const { stamp, value } = decodeWrite(frame);
        if (value[0] !== frozen.value[0] || stamp > frozen.stamp) continue;
        // All parts have the stamp, the expiry and the floor of the frozen state.
        frame.set(head.subarray(LENGTH_BYTES, STATE_AT.count - STATE_AT.elements), LENGTH_BYTES);
        this.#count++;
        yield frame;
      }
    }
  }

  release(): void {
    this.#elements.release();
    this.#tombstones.release();
  }

  /**
   * The kernel cannot hold the tombstones of elements, so they are read first. An element that is live
   * afterwards is newer than its tombstone.
   */
  async #readTombstones(database: number, key: Uint8Array): Promise<void> {
    const { store, runtime } = this.#parts;
    for (let cursor = 0n; ; await nextTurn(runtime)) {
      const slice = scanTombstones(store, database, key, cursor, PART_BYTES);
      if (slice === undefined) break;
      for (const frame of splitFrames(slice.bytes)) this.#tombstones.add(frame);
      if (this.#tombstones.isFull) await this.#tombstones.settled();
      cursor = slice.next;
      if (cursor === 0n) break;
    }
    await this.#tombstones.settled();
  }

  /** Resolves to false if the kernel has dropped the frozen state. */
  async #stage(frozen: FrozenParts, digester: KeyDigester | undefined, turnMs: number) {
    const { runtime } = this.#parts;
    this.#elements.release();
    const stage = this.#newStage();
    this.#elements = stage;
    this.#count = 0;
    let turnEnd = runtime.monotonic() + turnMs;
    const isTurnOver = () =>
      Number.isFinite(turnMs) && (stage.isFull || runtime.monotonic() >= turnEnd);
    const pause = async () => {
      await (stage.isFull ? stage.settled() : nextTurn(runtime));
      turnEnd = runtime.monotonic() + turnMs;
    };
    for (const frame of frozen.parts()) {
      stage.add(frame);
      this.#count++;
      if (isTurnOver()) await pause();
    }
    if (frozen.isLost || digester === undefined) return !frozen.isLost;
    for (const steps = digester.steps(); ;) {
      const { done, value } = steps.next();
      if (done) {
        this.digest = value;
        return value !== undefined;
      }
      if (isTurnOver()) await pause();
    }
  }

  #newStage(): StagedBytes {
    const stage = new StagedBytes(this.#parts.staging);
    stage.add(BODY_HEAD);
    return stage;
  }
}

/** The length of a frame's first field. */
const LENGTH_BYTES = 4;
