/**
 * Stores plain collections that consist of several frames. The first frame replaces the key, and the
 * others add to it under the same stamp. A client's write in between would give the key a newer
 * stamp, so the parts are applied together up to a size, and watched beyond it.
 */

import {
  ELEMENT,
  ELEMENT_AT,
  ELEMENT_BYTES,
  ELEMENTS_AT,
  LIST_RUN_AT,
} from "../base/layouts/collections.ts";
import { AUX, FRAME_AT } from "../base/layouts/frames.ts";
import { setU32, u32At } from "../base/little-endian.ts";
import { shownKey } from "../base/shown-key.ts";
import { concat } from "../codec/concat.ts";
import { decodeWrite, encodeWrite, view, type WriteFrame } from "../link/frame.ts";
import { moduleFormatOf } from "../rdb/module-values.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { hasElements } from "../store/replication/element-frames.ts";
import { recordStamp } from "../store/replication/record-frames.ts";
import { EntropyError } from "./entropy-error.ts";
import { continuesValue } from "./marks.ts";
import { TURN_BYTES } from "./turns.ts";

/** Frames that are applied in a single step. */
export interface FrameBatch {
  readonly frames: readonly Uint8Array[];
  /** Set if all frames are parts of one value. It is the same object for all batches of the value. */
  readonly value?: WriteFrame | undefined;
  /** With `value`, the number of the frames that begin a record of the stream. */
  readonly records?: number | undefined;
}

/** Converts a number of a batch's frames to records of the stream, in which a divided frame is one. */
export const asRecords = ({ records }: FrameBatch, count: number): number =>
  Math.min(count, records ?? count);

/** Gives each value in parts its own batches, which end at `maxBytes`. Divides large collections. */
export async function* inValueBatches(
  batches: AsyncIterable<readonly Uint8Array[]>,
  maxBytes: number,
): AsyncGenerator<FrameBatch> {
  let frames: Uint8Array[] = [];
  let value: WriteFrame | undefined;
  let bytes = 0;
  const addedParts = new WeakSet<Uint8Array>();
  const taken = (): FrameBatch => ({
    frames,
    value,
    records: value && frames.filter((frame) => !addedParts.has(frame)).length,
  });
  for await (const batch of batches) {
    for (const frame of batch.some(isDivisible) ? inParts(batch, addedParts) : batch) {
      const continues = continuesValue(frame);
      if (continues && value === undefined) {
        const first = frames.pop() ?? frame;
        if (frames.length > 0) yield { frames };
        [frames, value, bytes] = [first === frame ? [] : [first], decodeWrite(first), first.length];
      } else if (value !== undefined && (!continues || bytes + frame.length > maxBytes)) {
        yield taken();
        [frames, value, bytes] = [[], continues ? value : undefined, 0];
      }
      frames.push(frame);
      bytes += frame.length;
    }
    // The last frame may be the first part of a value.
    if (value === undefined && frames.length > 1)
      yield { frames: frames.splice(0, frames.length - 1) };
  }
  if (frames.length > 0) yield taken();
}

/** Follows the values of a stream through a table without merge states. */
export class ValueWatch {
  /** The value of which some parts have been stored. */
  #begun: WriteFrame | undefined;

  /**
   * Takes the number of frames of a batch that were new. Throws EntropyError ENTROPY_NOT_APPLIED if
   * a client has changed the value since its earlier parts were stored.
   */
  applied(store: EmbeddedStore | undefined, { frames, value }: FrameBatch, applied: number): void {
    const isContinued = value !== undefined && value === this.#begun;
    if (isContinued && applied < frames.length && store !== undefined && isChanged(store, value)) {
      throw new EntropyError(
        "ENTROPY_NOT_APPLIED",
        `a client changed ${keyText(value)} while its parts were being imported, so it may lack elements. Delete the key, and import the snapshot again while no client writes to it`,
      );
    }
    if (!isContinued) this.#begun = applied > 0 ? value : undefined;
  }

  /** Returns true if earlier batches have stored a part of this batch's value. */
  hasBegun({ value }: FrameBatch): boolean {
    return value !== undefined && value === this.#begun;
  }
}

export const keyText = ({ database, key }: Pick<WriteFrame, "database" | "key">): string =>
  `the key ${shownKey(key)} of database ${database}`;

/** Returns true if the key has the stamp of a frame. */
export function hasStampOf(store: EmbeddedStore, write: WriteFrame): boolean {
  const held = recordStamp(store, write.database, write.key);
  return held?.stamp === write.stamp && held.node === write.node;
}

function isChanged(store: EmbeddedStore, value: WriteFrame): boolean {
  const database = store.databases[value.database]!;
  const entry = database.peek(store.place(value.key));
  return entry !== 0 && database.isObject(entry) && !hasStampOf(store, value);
}

/** Files without marks, and the conversion of a ring's records, have each collection in one frame. */
const isDivisible = (frame: Uint8Array): boolean =>
  frame.length > 4 * TURN_BYTES &&
  hasElements(frame) &&
  moduleFormatOf(decodeWrite(frame).value[0]!) === undefined;

/** Puts all parts of a divided frame except the first into `addedParts`. */
function* inParts(
  frames: readonly Uint8Array[],
  addedParts: WeakSet<Uint8Array>,
): Generator<Uint8Array> {
  for (const frame of frames) {
    if (!isDivisible(frame)) {
      yield frame;
      continue;
    }
    const write = decodeWrite(frame);
    const head = write.value.slice(0, ELEMENT_BYTES.head);
    head[ELEMENTS_AT.isLarge] = 1;
    let isFirst = true;
    for (const operations of dividedOperations(write.value)) {
      const part = encodeWrite({ ...write, value: concat([head, ...operations]) });
      part[FRAME_AT.aux] = isFirst ? frame[FRAME_AT.aux]! : AUX.changed;
      if (!isFirst) addedParts.add(part);
      isFirst = false;
      yield part;
    }
  }
}

/** Yields the operations of a value (assembly/kernel/disk/elements.ts) in groups of about TURN_BYTES. */
function* dividedOperations(value: Uint8Array): Generator<Uint8Array[]> {
  let group: Uint8Array[] = [];
  let bytes = 0;
  for (const operation of operationsOf(value)) {
    group.push(...operation);
    for (const { length } of operation) bytes += length;
    if (bytes < TURN_BYTES) continue;
    yield group;
    [group, bytes] = [[], 0];
  }
  if (group.length > 0) yield group;
}

/** Yields the pieces of consecutive operations. A long run of a list becomes several runs. */
function* operationsOf(value: Uint8Array): Generator<Uint8Array[]> {
  for (let at: number = ELEMENT_BYTES.head; at < value.length; ) {
    const start = at;
    if (value[at] !== ELEMENT.run) {
      while (at < value.length && at - start < TURN_BYTES) {
        const expiry = value[at] === ELEMENT.expiring ? ELEMENT_BYTES.expiry : 0;
        const lengths =
          u32At(value, at + ELEMENT_AT.nameLength) + u32At(value, at + ELEMENT_AT.valueLength);
        at += ELEMENT_BYTES.set + lengths + expiry;
      }
      yield [value.subarray(start, at)];
      continue;
    }
    let from = view(value).getBigUint64(at + LIST_RUN_AT.from, true);
    at += ELEMENT_BYTES.run;
    for (let left = u32At(value, start + LIST_RUN_AT.count); left > 0; ) {
      const first = at;
      let count = 0;
      for (; count < left && at - first < TURN_BYTES; count++) at += 4 + u32At(value, at);
      const head = value.slice(start, start + ELEMENT_BYTES.run);
      view(head).setBigUint64(LIST_RUN_AT.from, from, true);
      from += BigInt(count);
      view(head).setBigUint64(LIST_RUN_AT.to, from, true);
      setU32(head, LIST_RUN_AT.count, count);
      left -= count;
      yield [head, value.subarray(first, at)];
    }
  }
}
