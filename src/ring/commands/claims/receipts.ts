// Saves a round trip if a quorum is two replicas and the client's member is one of them. The executor
// sends its response directly after the BATCH, preceded by a *receipt*: the start of that BATCH, with
// its stamp, node and ballot. If the client's member has acknowledged the BATCH, the two members are
// the write's quorum, and the acknowledgement need not travel to the executor and back. Otherwise the
// member repeats the request, and gets the ordinary outcome from the executor's cache.

import type { Runtime } from "../../../base/runtime.ts";
import { FRAME } from "../../../link/frame.ts";
import type { Settling } from "../../../store/disk/held-stream.ts";
import type { EmbeddedStore } from "../../../store/embedded-store.ts";

export const RECEIPT_BYTES = 24;

/** A longer result gets no receipt, because it could leave the cache before the request is repeated. */
export const MAX_EARLY_RESULT_BYTES = 64 * 1024;

/** The number of acknowledged BATCH frames that a member remembers. */
const REMEMBERED_BATCHES = 256;

/** How long a member asks for no receipts after it could not confirm one, in ms. */
const PAUSE_MS = 1000;

/** Receives the result of a write whose quorum lacks one acknowledgement of the receipt's BATCH. */
export type EarlyResult<T> = (result: T, receipt: Uint8Array) => void;

/** Returns true if a response starts with a receipt. This byte of a result is 0 or 1 (run-format.ts). */
export const hasReceipt = (response: Uint8Array): boolean => response[4] === FRAME.batch;

export interface ReceiptsParts {
  readonly store: EmbeddedStore;
  readonly runtime: Runtime;
  /** Undefined without persistence. */
  readonly disk?: Settling | undefined;
}

export class Receipts {
  readonly #parts: ReceiptsParts;
  /** A circular buffer with the receipts of the latest acknowledged BATCH frames. */
  readonly #acknowledged = new Uint8Array(REMEMBERED_BATCHES * RECEIPT_BYTES);
  #next = 0;
  #failedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: ReceiptsParts) {
    this.#parts = parts;
  }

  /** False while this node is likely to refuse a BATCH, for example because it is full. */
  get areWanted(): boolean {
    return this.#parts.runtime.monotonic() - this.#failedAt > PAUSE_MS;
  }

  /** Records that this node has acknowledged an executor's BATCH. */
  note(batch: Uint8Array): void {
    const all = this.#acknowledged;
    const at = this.#next;
    for (let i = 0; i < RECEIPT_BYTES; i++) all[at + i] = batch[i]!;
    this.#next = (at + RECEIPT_BYTES) % all.length;
  }

  /**
   * Resolves to true if this node has acknowledged the BATCH of a response's receipt, and has stored it
   * as durably as the fsync mode requires.
   */
  async confirm(response: Uint8Array): Promise<boolean> {
    const { disk, runtime, store } = this.#parts;
    let isHeld = this.#hasAcknowledged(response);
    if (isHeld && disk !== undefined && !(disk.flush() && disk.isSettled)) {
      isHeld = await new Promise((resolve) => disk.whenSettled((_, isKept) => resolve(isKept)));
    }
    // A failed disk counts as settled, so that the node can still answer reads.
    if (isHeld && store.refusal === undefined) return true;
    this.#failedAt = runtime.monotonic();
    return false;
  }

  #hasAcknowledged(receipt: Uint8Array): boolean {
    const all = this.#acknowledged;
    for (let age = 1; age <= REMEMBERED_BATCHES; age++) {
      const at = (this.#next - age * RECEIPT_BYTES + all.length) % all.length;
      let equal = 0;
      while (equal < RECEIPT_BYTES && all[at + equal] === receipt[equal]) equal++;
      if (equal === RECEIPT_BYTES) return true;
    }
    return false;
  }
}
