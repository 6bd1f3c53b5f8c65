// Writes the bits of a Bloom filter in the RDB format, in short steps. Missing blocks are never
// expanded in memory.

import { FILTER } from "../../base/layouts/filters.ts";
import { type FilterRange, idOf, isZero, rangeOf } from "../../store/bloom/elements.ts";
import { decodeHeader, itemsOf } from "../../store/bloom/header.ts";
import type { Steps } from "../../store/slices/steps.ts";
import type { ModuleElement } from "../../store/types/value-type.ts";
import type { ModuleOutput } from "../module-items.ts";

/** Returns the block with a number, or undefined if it has no bit. */
export type BlockAt = (number: number) => Uint8Array | undefined;

/** Writes the items of a value. `header` is the value of the header element. */
export function* writeFilter(output: ModuleOutput, header: Uint8Array, blockAt: BlockAt): Steps {
  const decoded = decodeHeader(header);
  const { flags, expansion, layers } = decoded;
  for (const number of [itemsOf(decoded), layers.length, flags, expansion]) output.integer(number);
  let start = 0;
  for (const layer of layers) {
    output.integer(layer.capacity);
    output.double(layer.errorRate);
    output.integer(layer.hashes);
    output.double(layer.bitsPerItem);
    output.integer(layer.bytes * 8);
    output.integer(layer.exponent);
    yield* output.pieces(layer.bytes, (at, length) => bitsAt(blockAt, start + at, length));
    output.integer(layer.items);
    start += layer.bytes;
  }
}

/** Returns some bytes of the concatenated layers, or undefined if they have no block. */
function bitsAt(blockAt: BlockAt, from: number, length: number): Uint8Array | undefined {
  const end = from + length;
  let bits: Uint8Array | undefined;
  for (let offset = from - (from % FILTER.blockBytes); offset < end; offset += FILTER.blockBytes) {
    const block = blockAt(offset / FILTER.blockBytes);
    if (block === undefined) continue;
    const start = Math.max(from, offset);
    bits ??= new Uint8Array(length);
    bits.set(block.subarray(start - offset, end - offset), start - from);
  }
  return bits;
}

/** Collects the bits of a filter in any order. */
export class FilterImage {
  readonly #header: Uint8Array;
  readonly #blocks = new Map<number, Uint8Array>();

  /** `header` is the value of the header element. */
  constructor(header: Uint8Array) {
    this.#header = header;
  }

  addElements(elements: readonly ModuleElement[]): void {
    const id = idOf(this.#header);
    for (const element of elements) {
      const range = rangeOf(element, id);
      if (range !== undefined) this.#blocks.set(range.offset / FILTER.blockBytes, range.bytes);
    }
  }

  /** Copies the parts of a chunk that have any bit. */
  addChunk({ offset, bytes }: FilterRange): void {
    for (let at = 0; at < bytes.length;) {
      const within = (offset + at) % FILTER.blockBytes;
      const number = (offset + at - within) / FILTER.blockBytes;
      const part = bytes.subarray(at, at + FILTER.blockBytes - within);
      at += part.length;
      if (isZero(part)) continue;
      const block = this.#blocks.get(number) ?? new Uint8Array(FILTER.blockBytes);
      block.set(part, within);
      this.#blocks.set(number, block);
    }
  }

  write(output: ModuleOutput): Steps {
    return writeFilter(output, this.#header, (number) => this.#blocks.get(number));
  }
}
