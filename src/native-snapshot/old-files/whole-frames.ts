// Divides the large collections of streams without marks, which have each in a single frame.

import {
  ELEMENT,
  ELEMENT_AT,
  ELEMENT_BYTES,
  ELEMENTS_AT,
  LIST_RUN_AT,
} from "../../base/layouts/collections.ts";
import { AUX, FRAME_AT } from "../../base/layouts/frames.ts";
import { setU32, u32At } from "../../base/little-endian.ts";
import { concat } from "../../codec/concat.ts";
import { decodeWrite, encodeWrite, view } from "../../link/frame.ts";
import { moduleFormatOf } from "../../rdb/module-values.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { hasElements } from "../../store/replication/element-frames.ts";
import { TURN_BYTES } from "../turns.ts";

/** Returns the same records, with each large collection in parts. */
export const inParts = (frames: readonly Uint8Array[]): Iterable<Uint8Array> =>
  frames.some(isDivisible) ? divided(frames) : frames;

const isDivisible = (frame: Uint8Array): boolean =>
  frame.length > 4 * TURN_BYTES &&
  hasElements(frame) &&
  moduleFormatOf(decodeWrite(frame).value[0]!) === undefined;

function* divided(frames: readonly Uint8Array[]): Generator<Uint8Array> {
  for (const frame of frames) {
    if (!isDivisible(frame)) {
      yield frame;
      continue;
    }
    const write = decodeWrite(frame);
    const head = write.value.slice(0, ELEMENT_BYTES.head);
    head[ELEMENTS_AT.isLarge] = 1;
    let aux = frame[FRAME_AT.aux]!;
    for (const operations of dividedOperations(write.value)) {
      const part = encodeWrite({ ...write, value: concat([head, ...operations]) });
      part[FRAME_AT.aux] = aux;
      aux = AUX.changed;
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
  for (let at: number = ELEMENT_BYTES.head; at < value.length;) {
    const start = at;
    // Only the runs of a list have been validated. The kernel refuses a run in any other type.
    if (value[at] !== ELEMENT.run || value[0] !== KIND.list) {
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
    for (let left = u32At(value, start + LIST_RUN_AT.count); left > 0;) {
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
