// Collects the bits of a Bloom filter in any order, and writes them in the RDB format in short steps.
// Missing blocks are never expanded in memory.

import { FILTER } from "../../base/layouts/filters.ts";
import { type FilterRange, idOf, isZero, rangeOf } from "../../store/bloom/elements.ts";
import { decodeHeader, type FilterHeader, itemsOf } from "../../store/bloom/header.ts";
import type { Steps } from "../../store/slices/steps.ts";
import type { ModuleElement } from "../../store/types/value-type.ts";
import { LzfPacker } from "../lzf.ts";
import type { ModuleOutput } from "../module-items.ts";
import { PiecedString } from "../pieced-string.ts";

/** The bits are compressed in pieces of this size. */
const PIECE_BYTES = 64 * FILTER.blockBytes;
/** More than the numbers of a layer take, and more than those of the filter and a footer. */
const NUMBERS_BYTES = 128;

export class FilterImage {
  readonly #header: FilterHeader;
  readonly #id: number;
  /** The ranges in each piece, by the number of the piece. */
  readonly #pieces = new Map<number, FilterRange[]>();

  /** `header` is the value of the header element. */
  constructor(header: Uint8Array) {
    this.#header = decodeHeader(header);
    this.#id = idOf(header);
  }

  addElements(elements: readonly ModuleElement[]): void {
    for (const element of elements) {
      const range = rangeOf(element, this.#id);
      if (range !== undefined) this.#add(range);
    }
  }

  /** Copies the parts of a chunk that have any bit. */
  addChunk({ offset, bytes }: FilterRange): void {
    for (let at = 0; at < bytes.length; ) {
      const part = bytes.subarray(at, at + FILTER.blockBytes - ((offset + at) % FILTER.blockBytes));
      if (!isZero(part)) this.#add({ offset: offset + at, bytes: new Uint8Array(part) });
      at += part.length;
    }
  }

  /** Writes the items of the value. The image is used up. */
  *write(output: ModuleOutput): Steps {
    const { flags, expansion, layers } = this.#header;
    const strings = yield* this.#compress();
    output.reserve(strings.reduce((sum, { size }) => sum + size + NUMBERS_BYTES, NUMBERS_BYTES));
    for (const number of [itemsOf(this.#header), layers.length, flags, expansion])
      output.integer(number);
    for (const [index, layer] of layers.entries()) {
      output.integer(layer.capacity);
      output.double(layer.errorRate);
      output.integer(layer.hashes);
      output.double(layer.bitsPerItem);
      output.integer(layer.bytes * 8);
      output.integer(layer.exponent);
      yield* output.piecedString(strings[index]!);
      output.integer(layer.items);
    }
  }

  #add(range: FilterRange): void {
    const number = Math.floor(range.offset / PIECE_BYTES);
    const ranges = this.#pieces.get(number);
    if (ranges === undefined) this.#pieces.set(number, [range]);
    else ranges.push(range);
  }

  /** Returns the bits of each layer. */
  *#compress(): Generator<undefined, PiecedString[], void> {
    const packer = new LzfPacker();
    const strings: PiecedString[] = [];
    let at = 0;
    for (const { bytes } of this.#header.layers) {
      const string = new PiecedString(packer);
      for (const end = at + bytes; at < end; ) {
        const length = Math.min(end - at, PIECE_BYTES - (at % PIECE_BYTES));
        const bits = this.#take(at, length);
        if (bits === undefined) string.addZeros(length);
        else string.add(bits);
        at += length;
        yield;
      }
      strings.push(string);
    }
    return strings;
  }

  /** Returns bytes within one piece, or undefined if it has no blocks. Frees a piece at its end. */
  #take(from: number, length: number): Uint8Array | undefined {
    const number = Math.floor(from / PIECE_BYTES);
    const ranges = this.#pieces.get(number);
    if (ranges === undefined) return undefined;
    const end = from + length;
    if (end % PIECE_BYTES === 0) this.#pieces.delete(number);
    const bits = new Uint8Array(length);
    for (const { offset, bytes } of ranges) {
      const start = Math.max(from, offset);
      if (start < end) bits.set(bytes.subarray(start - offset, end - offset), start - from);
    }
    return bits;
  }
}
