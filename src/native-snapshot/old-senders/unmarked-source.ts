// Sends a table as records without marks: before a cluster's format switch, and to release 0.7.0.
// This folder can be deleted, with the form "oldest" of TableGroups, once neither is supported.

import { latin1 } from "../../base/latin1.ts";
import { ELEMENT_BYTES, ELEMENTS_AT } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { setU32 } from "../../base/little-endian.ts";
import { decodeWrite, encodeWrite, type WriteFrame } from "../../link/frame.ts";
import { DATABASES } from "../../store/kernel/kernel.ts";
import { hasElements } from "../../store/replication/element-frames.ts";
import { encodeHashState } from "../../store/replication/hash-state.ts";
import { stampFrom } from "../../store/replication/stamp.ts";
import { plainElements } from "../collection-elements.ts";
import { isSameKey, writeOf } from "../collection-slices.ts";
import { inStreams, type Unit } from "../in-streams.ts";
import type { LargeValue } from "../large-value.ts";
import type { StreamBytes } from "../snapshot.ts";
import { BODY_HEAD, MERGE_STATES_HEAD } from "../snapshot-body.ts";
import { TableGroups, type TableGroupsParts } from "../table-groups.ts";

/** Yields streams of version 1 or 3. */
export function unmarkedStreams(
  parts: TableGroupsParts,
  maxBytes: number,
): AsyncIterable<StreamBytes> {
  const { store, staging } = parts;
  const start = store.hasRingKernel && store.hasAllTypes ? MERGE_STATES_HEAD : BODY_HEAD;
  const groups = new TableGroups(parts, {
    form: "oldest",
    withDigests: false,
    maxBytes,
    databases: DATABASES,
  });
  return inStreams(unitsOf(groups, start), maxBytes, staging, start);
}

/** Without digests, a stream can end after any chunk that completes a key. */
async function* unitsOf(groups: TableGroups, start: Uint8Array): AsyncGenerator<Unit> {
  for await (const group of groups.read()) {
    if ("chunks" in group) {
      const { chunks } = group;
      for (const [at, bytes] of chunks.entries())
        yield { bytes, start, continues: isSameKey(writeOf(chunks[at - 1]), writeOf(bytes)) };
      continue;
    }
    let count = 0;
    for await (const bytes of bytesOf(group.value)) yield { bytes, start, continues: count++ > 0 };
  }
}

/**
 * Yields the bytes of the value's frames. Release 0.7.0 combines merge states and the parts of a
 * Bloom filter, but needs any other plain collection in a single frame.
 */
async function* bytesOf(value: LargeValue): AsyncGenerator<Uint8Array> {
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
