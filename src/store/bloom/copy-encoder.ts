// Encodes the copy of a large Bloom filter in a ring, as state frames that replace the target key.
// The header is in the last frame, so that no replica answers from a part of the blocks.

import { ByteWriter } from "../../base/byte-writer.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { STATE_AT, STATE_ELEMENT_AT } from "../../base/layouts/merge-states.ts";
import { encodeWrite, FRAME_FLAG, view, type WriteFrame } from "../../link/frame.ts";
import type { Database } from "../database.ts";
import type { Computation } from "../slices/computation.ts";
import type { SliceEncoder } from "../slices/long-removal.ts";
import type { ModuleElement } from "../types/value-type.ts";
import { FilterReader } from "./filter-reader.ts";

/** The number of blocks per frame, chosen so that a frame fits into a link's send buffer. */
const FRAME_BLOCKS = 52;

/** The key that is written, and the stamp of the command. */
type Target = Pick<WriteFrame, "database" | "key" | "stamp" | "node">;

export class CopyEncoder implements SliceEncoder {
  readonly frames: Uint8Array[] = [];
  readonly #reader: FilterReader;
  readonly #target: Target;
  readonly #expiry: bigint;
  readonly #writer = new ByteWriter();

  /** `source` must hold a filter with a header. */
  constructor(database: Database, source: Uint8Array, target: Target) {
    const expiry = database.expiry(database.peek(database.store.place(source)));
    // A state's expiry must be later than its stamp, which can be ahead of the clock.
    const earliest = Number(target.stamp >> 16n) + 1;
    this.#expiry = BigInt(expiry === 0 ? 0 : Math.max(expiry, earliest));
    this.#reader = new FilterReader(database, source);
    this.#target = target;
  }

  get isAbandoned(): boolean {
    return this.#reader.isReplaced;
  }

  *steps(): Computation<void> {
    for (const blocks of this.#reader.batches()) {
      for (let at = 0; at < blocks.length; at += FRAME_BLOCKS) {
        this.#addFrame(blocks.slice(at, at + FRAME_BLOCKS));
      }
      yield;
    }
    this.#addFrame([{ name: new Uint8Array(0), value: this.#reader.header! }]);
  }

  release(): void {
    this.#reader.release();
  }

  #addFrame(elements: readonly ModuleElement[]): void {
    const writer = this.#writer.clear().raw(this.#stateHead(elements.length));
    const head = new Uint8Array(STATE_ELEMENT_AT.name);
    const fields = view(head);
    fields.setBigUint64(0, this.#target.stamp, true);
    fields.setUint16(STATE_ELEMENT_AT.node, this.#target.node, true);
    head[STATE_ELEMENT_AT.isLive] = 1;
    for (const { name, value } of elements) {
      fields.setUint32(STATE_ELEMENT_AT.nameLength, name.length, true);
      fields.setUint32(STATE_ELEMENT_AT.valueLength, value.length, true);
      writer.raw(head).raw(name).raw(value);
    }
    const write = { ...this.#target, flags: FRAME_FLAG.object, expiry: this.#expiry };
    this.frames.push(encodeWrite({ ...write, value: writer.done() }));
  }

  /** The floor deletes whatever the target held before the command. */
  #stateHead(count: number): Uint8Array {
    const { stamp, node } = this.#target;
    const head = new Uint8Array(STATE_AT.elements);
    const fields = view(head);
    head[0] = FILTER.kind;
    fields.setBigUint64(STATE_AT.floor, stamp, true);
    fields.setUint16(STATE_AT.floorNode, node, true);
    fields.setUint32(STATE_AT.count, count, true);
    if (this.#expiry !== 0n) {
      fields.setBigUint64(STATE_AT.expiryStamp, stamp, true);
      fields.setUint16(STATE_AT.expiryNode, node, true);
    }
    return head;
  }
}
