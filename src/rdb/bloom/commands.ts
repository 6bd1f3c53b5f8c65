// Turns the elements of a Bloom filter into BF.LOADCHUNK commands, which Redis 8 runs too.

import { concat } from "../../codec/concat.ts";
import { encodeHeaderChunk, FIRST_ITERATOR, restOfLayer } from "../../store/bloom/chunks.ts";
import { type FilterRange, idOf, rangeOf } from "../../store/bloom/elements.ts";
import { decodeHeader } from "../../store/bloom/header.ts";
import type { ModuleElement } from "../../store/types/value-type.ts";
import type { ModuleCommand } from "../module-items.ts";

export const CHUNK_BYTES = 64 * 1024;

/** The first element must be the header. */
export function* chunkCommands(
  key: Uint8Array,
  elements: Iterable<ModuleElement>,
): Generator<ModuleCommand> {
  const rest = elements[Symbol.iterator]();
  const { value }: ModuleElement = rest.next().value;
  const header = decodeHeader(value);
  yield ["BF.LOADCHUNK", key, String(FIRST_ITERATOR), encodeHeaderChunk(header)];
  for (const { offset, bytes } of joinedRanges({ [Symbol.iterator]: () => rest }, idOf(value))) {
    // A chunk cannot span layers, and a block can extend beyond the last layer.
    for (let at = 0; restOfLayer(header, offset + at) > 0;) {
      const chunk = bytes.subarray(at, at + restOfLayer(header, offset + at));
      at += chunk.length;
      yield ["BF.LOADCHUNK", key, String(FIRST_ITERATOR + offset + at), chunk];
      if (at === bytes.length) break;
    }
  }
}

/** Joins adjacent blocks. */
function* joinedRanges(blocks: Iterable<ModuleElement>, id: number): Generator<FilterRange> {
  const parts: Uint8Array[] = [];
  let [offset, end] = [0, 0];
  for (const block of blocks) {
    const range = rangeOf(block, id);
    if (range === undefined) continue;
    if (range.offset !== end || end - offset >= CHUNK_BYTES) {
      if (parts.length > 0) yield { offset, bytes: concat(parts.splice(0)) };
      offset = range.offset;
    }
    parts.push(range.bytes);
    end = range.offset + range.bytes.length;
  }
  if (parts.length > 0) yield { offset, bytes: concat(parts) };
}
