// Allocates small blocks of bytes outside the JavaScript heap. A typed array for each block would
// cost about 200 bytes, and most posting lists have fewer than ten.
//
//   block    length: u16 | contents | padding to a size class
//   address  page number * PAGE_BYTES + offset. It is never 0.
//
// A large block is a page of its own and has no length field. Freed blocks are reused for blocks
// of the same size class.

import { RowNumbers } from "./columns.ts";
import { VarintReader, type VarintWriter } from "./varints.ts";

const PAGE_BYTES = 32 * 1024;
const LENGTH_BYTES = 2;
const MAX_SMALL_BYTES = 1024 - LENGTH_BYTES;
/** The offset of the first small block in a page. Offset 0 identifies a large block. */
const FIRST_OFFSET = 8;
const TYPED_ARRAY_BYTES = 200;

export class Arena {
  /** The memory of the blocks that are in use. */
  bytes = 0;
  readonly #pages: (Uint8Array | undefined)[] = [undefined];
  readonly #pageNumbers = new RowNumbers();
  /** The addresses of the free blocks, by size class. */
  readonly #free: number[][] = [];
  /** The unused part of the newest page. */
  #next = 0;
  #end = 0;

  /** Stores what has been written, and returns its address. */
  store({ bytes, length }: VarintWriter): number {
    if (length > MAX_SMALL_BYTES) {
      this.bytes += length + TYPED_ARRAY_BYTES;
      return this.#addPage(bytes.slice(0, length));
    }
    const address = this.#allocate(length);
    copy(bytes, 0, length, this.#pageOf(address), contentsAt(address));
    return address;
  }

  reader(address: number): VarintReader {
    const start = isLarge(address) ? 0 : contentsAt(address);
    return new VarintReader(this.#pageOf(address), start, start + this.length(address));
  }

  length(address: number): number {
    const page = this.#pageOf(address);
    const at = offsetOf(address);
    return isLarge(address) ? page.length : page[at]! | (page[at + 1]! << 8);
  }

  /** Replaces a range of a small block, which must stay small. Returns the block's new address. */
  splice(address: number, from: number, to: number, inserted: VarintWriter): number {
    const oldLength = this.length(address);
    const length = oldLength - (to - from) + inserted.length;
    const source = this.#pageOf(address);
    const start = contentsAt(address);
    const moved = sizeClass(length) === sizeClass(oldLength) ? address : this.#allocate(length);
    const target = this.#pageOf(moved);
    const at = contentsAt(moved);
    if (moved === address) {
      if (to < oldLength) target.copyWithin(at + from + inserted.length, at + to, at + oldLength);
      this.#setLength(address, length);
    } else {
      copy(source, start, start + from, target, at);
      copy(source, start + to, start + oldLength, target, at + from + inserted.length);
      this.free(address);
    }
    copy(inserted.bytes, 0, inserted.length, target, at + from);
    return moved;
  }

  free(address: number): void {
    const length = this.length(address);
    if (isLarge(address)) {
      this.bytes -= length + TYPED_ARRAY_BYTES;
      this.#pages[address / PAGE_BYTES] = undefined;
      this.#pageNumbers.free(address / PAGE_BYTES);
    } else {
      const size = sizeClass(length);
      this.bytes -= size;
      (this.#free[size] ??= []).push(address);
    }
  }

  #allocate(length: number): number {
    const size = sizeClass(length);
    const address = this.#free[size]?.pop() ?? this.#takeUnused(size);
    this.bytes += size;
    this.#setLength(address, length);
    return address;
  }

  #takeUnused(size: number): number {
    if (this.#next + size > this.#end) {
      const start = this.#addPage(new Uint8Array(PAGE_BYTES));
      this.#next = start + FIRST_OFFSET;
      this.#end = start + PAGE_BYTES;
    }
    this.#next += size;
    return this.#next - size;
  }

  #addPage(page: Uint8Array): number {
    const number = this.#pageNumbers.allocate();
    this.#pages[number] = page;
    return number * PAGE_BYTES;
  }

  #setLength(address: number, length: number): void {
    const page = this.#pageOf(address);
    page[offsetOf(address)] = length;
    page[offsetOf(address) + 1] = length >>> 8;
  }

  #pageOf(address: number): Uint8Array {
    return this.#pages[Math.floor(address / PAGE_BYTES)]!;
  }
}

const offsetOf = (address: number): number => address & (PAGE_BYTES - 1);
const contentsAt = (address: number): number => offsetOf(address) + LENGTH_BYTES;
const isLarge = (address: number): boolean => offsetOf(address) === 0;

/** Returns the size of the block for some contents: 8, 16, 24, 32, 48, 64, 96 and so on. */
function sizeClass(length: number): number {
  const size = length + LENGTH_BYTES;
  const step = size <= 32 ? 8 : 1 << (30 - Math.clz32(size - 1));
  return (size + step - 1) & -step;
}

/** Copies a few bytes. This is faster than creating a subarray. */
function copy(source: Uint8Array, from: number, to: number, target: Uint8Array, at: number): void {
  for (let i = from; i < to; i++) target[at + i - from] = source[i]!;
}
