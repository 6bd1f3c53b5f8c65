// Reads a Bloom filter in the RDB format. Its bits are decompressed piece by piece, because a few
// megabytes can stand for 2 GiB.

import { FILTER, FILTER_DEFAULT } from "../../base/layouts/filters.ts";
import { blockName, idOf, isZero, WORD_BYTES } from "../../store/bloom/elements.ts";
import {
  bytesOf,
  encodeHeader,
  type FilterHeader,
  type FilterLayer,
  isValidHeader,
  itemsOf,
} from "../../store/bloom/header.ts";
import type { ModuleElement } from "../../store/types/value-type.ts";
import type { ModuleInput } from "../module-items.ts";
import { broken, RdbError } from "../rdb-error.ts";
import type { LongString } from "../rdb-input.ts";

/** Each encoding version is named after what it has added. */
export const VERSION = { first: 0, sizes: 1, flags: 2, wideHash: 3, expansion: 4 } as const;

/** An element without a value follows this many empty blocks, so that the caller can pause. */
const PAUSE_BLOCKS = 2048;
const NOTHING = new Uint8Array(0);

const malformed = () => broken("a Bloom filter is malformed");

/** Returns the header, followed by the blocks that have any bit, in ascending order. */
export function readFilter(input: ModuleInput, version: number): Iterable<ModuleElement> {
  const items = input.integer();
  const count = Number(input.integer());
  const flags = version >= VERSION.flags ? Number(input.integer()) : 0;
  const expansion =
    version >= VERSION.expansion ? Number(input.integer()) : FILTER_DEFAULT.expansion;
  if (count > FILTER.maxLayers || expansion >= 2 ** 32) throw malformed();
  const layers = Array.from({ length: count }, () => readLayer(input, version));
  const header: FilterHeader = { flags, expansion, layers };
  if (bytesOf(header) > FILTER.maxTotalBytes) {
    throw new RdbError(
      "RDB_DOES_NOT_FIT",
      `the Bloom filter has ${bytesOf(header)} bytes, and the limit is ${FILTER.maxTotalBytes}`,
    );
  }
  if (!isValidHeader(header) || itemsOf(header) !== items) throw malformed();
  const value = encodeHeader(header);
  return {
    *[Symbol.iterator]() {
      yield { name: NOTHING, value };
      yield* blocksOf(
        idOf(value),
        layers.map(({ bits }) => bits),
      );
    },
  };
}

function readLayer(input: ModuleInput, version: number): FilterLayer & { bits: LongString } {
  const capacity = input.integer();
  const errorRate = input.double();
  const hashes = Number(input.integer());
  const bitsPerItem = input.double();
  const hasSizes = version >= VERSION.sizes;
  const size = hasSizes ? Number(input.integer()) : Math.floor(Number(capacity) * bitsPerItem);
  const exponent = hasSizes ? Number(input.integer()) : 0;
  const bits = input.longString();
  if (size !== bits.length * 8) throw malformed();
  const items = input.integer();
  return { capacity, errorRate, hashes, bitsPerItem, exponent, bits, bytes: bits.length, items };
}

function* blocksOf(id: number, layers: readonly LongString[]): Generator<ModuleElement> {
  let number = 0;
  let skipped = 0;
  for (const block of inBlocks(layers)) {
    const isEmpty = isZero(block);
    if (!isEmpty || ++skipped % PAUSE_BLOCKS === 0) {
      yield { name: blockName(id, number), value: isEmpty ? NOTHING : block.slice() };
    }
    number++;
  }
}

/** Divides the concatenated layers into blocks, each of which is valid until the next. */
function* inBlocks(layers: readonly LongString[]): Generator<Uint8Array> {
  const block = new Uint8Array(FILTER.blockBytes);
  let filled = 0;
  for (const layer of layers) {
    for (const piece of layer.pieces()) {
      for (let at = 0; at < piece.length;) {
        const part = piece.subarray(at, at + block.length - filled);
        block.set(part, filled);
        at += part.length;
        filled = (filled + part.length) % block.length;
        if (filled === 0) yield block;
      }
    }
  }
  if (filled > 0)
    yield block.fill(0, filled).subarray(0, Math.ceil(filled / WORD_BYTES) * WORD_BYTES);
}
