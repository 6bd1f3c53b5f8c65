// Encodes the parts of a large value for receivers that read no marks, such as release 0.7.0.

import { latin1 } from "../base/latin1.ts";
import { ELEMENT_BYTES, ELEMENTS_AT } from "../base/layouts/collections.ts";
import { FILTER } from "../base/layouts/filters.ts";
import { setU32 } from "../base/little-endian.ts";
import { decodeWrite, encodeWrite, type WriteFrame } from "../link/frame.ts";
import { hasElements } from "../store/replication/element-frames.ts";
import { encodeHashState } from "../store/replication/hash-state.ts";
import { stampFrom } from "../store/replication/stamp.ts";
import { plainElements } from "./collection-elements.ts";
import type { LargeValue } from "./large-value.ts";

/**
 * Yields the bytes of the value's frames. Such a receiver combines merge states and the parts of a
 * Bloom filter, but needs any other plain collection in a single frame.
 */
export async function* withoutMarks(value: LargeValue): AsyncGenerator<Uint8Array> {
  let isFirst = true;
  for await (const frame of value.frames()) {
    const write = decodeWrite(frame);
    if (!hasElements(frame) || write.value[0] === FILTER.kind) yield frame;
    else if (value.isPlainHash) yield hashStateOf(frame, write);
    else if (!isFirst) yield write.value.subarray(ELEMENT_BYTES.head);
    else {
      const elementsAt = frame.length - write.value.length + ELEMENT_BYTES.head;
      setU32(frame, 0, elementsAt + value.elementBytes);
      write.value[ELEMENTS_AT.hasMore] = 0;
      yield frame;
    }
    isFirst = false;
  }
}

/** Converts fields without expiries to the form that every release reads, in every mode. */
function hashStateOf(frame: Uint8Array, write: WriteFrame): Uint8Array {
  const stamp = stampFrom(write.stamp, write.node);
  // The expiry must be later than the write that set it, whose stamp may be ahead of the clock.
  const expiry = write.expiry === 0n ? 0 : Math.max(Number(write.expiry), stamp.ms + 1);
  const fields = Array.from(plainElements(frame, write), ({ name, value }) => ({
    field: latin1(name),
    stamp,
    value,
  }));
  const state = { newest: stamp, deleted: stamp, expiry, expiryStamp: stamp, fields };
  return encodeWrite({ ...write, expiry: BigInt(expiry), value: encodeHashState(state) });
}
