// Serializes a large Bloom filter in steps, for DUMP, saves and exports.

import { FILTER } from "../../base/layouts/filters.ts";
import { shownKey } from "../../base/shown-key.ts";
import { blockName, idOf, rangeOf } from "../../store/bloom/elements.ts";
import { BATCH_BLOCKS, headerIn } from "../../store/bloom/filter-reader.ts";
import { bytesOf, decodeHeader } from "../../store/bloom/header.ts";
import type { OpenElements } from "../../store/elements.ts";
import type { Steps } from "../../store/slices/steps.ts";
import type { FrozenElements } from "../frozen-elements.ts";
import type { ModuleOutput } from "../module-items.ts";
import { writeFilter } from "./image.ts";

/** A filter with more bits is serialized in steps. */
const SHORT_BYTES = 128 * 1024;

/** Describes a filter of which only blocks have arrived. */
export const incompleteFilter = (key: Uint8Array): string =>
  `the Bloom filter ${shownKey(key)} has not been copied completely. Try again when its replication or import has finished, or delete the key`;

/** Returns true unless the open filter is complete, and can be serialized in one step. */
export function isLongFilter(open: OpenElements): boolean {
  const header = open.size > BATCH_BLOCKS ? undefined : headerIn(open);
  return header === undefined || bytesOf(decodeHeader(header)) > SHORT_BYTES;
}

/** Writes the items of a filter. `header` is the value of its header element. */
export function* writeFrozenFilter(
  output: ModuleOutput,
  header: Uint8Array,
  elements: FrozenElements,
): Steps {
  const id = idOf(header);
  // The blocks are stored in the order of their hashes, and most of them may be missing.
  const exists = new Uint8Array(Math.ceil(bytesOf(decodeHeader(header)) / FILTER.blockBytes));
  for (const some of elements.batches()) {
    for (const element of some) {
      const range = rangeOf(element, id);
      if (range !== undefined) exists[range.offset / FILTER.blockBytes] = 1;
    }
    yield;
  }
  yield* writeFilter(output, header, (number) =>
    exists[number] === 1 ? elements.find(blockName(id, number)) : undefined,
  );
}
