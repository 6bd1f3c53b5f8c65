// Buffers client input that has not run yet: an incomplete command, or the commands after one that
// is waiting.

import type { InputBlocks } from "./input-blocks.ts";

const EMPTY = new Uint8Array(0);
/** Input of at least this length is collected in one block, so that it need not be joined. */
const LONG_BYTES = 16 * 1024;
/** The space in such a block for the arguments that follow a long value. */
const TRAILER_BYTES = 1024;

export class PendingInput {
  readonly #blocks: InputBlocks;
  readonly #changed: () => void;
  #parts: Uint8Array[] = [];
  /** The block borrowed from the pool. #inBlock is the part of it that is in use. */
  #block: Uint8Array | undefined;
  #inBlock: Uint8Array = EMPTY;
  #bytes = 0;
  #isBlockLong = false;
  /** The minimum number of buffered bytes at which parsing is worth another attempt. */
  neededBytes = 0;
  /** Bytes of a long command that the kernel has already scanned. */
  scannedBytes = 0;

  /** `changed` is called whenever the size changes. */
  constructor(blocks: InputBlocks, changed: () => void) {
    this.#blocks = blocks;
    this.#changed = changed;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The unused part of a block that was borrowed for a long command. */
  get spareBytes(): number {
    return this.#isBlockLong ? this.#block!.length - this.#inBlock.length : 0;
  }

  /**
   * Returns true if the buffered input plus `bytes` is worth parsing, and the kernel has scanned
   * none of it.
   */
  isWholeWith(bytes: Uint8Array): boolean {
    return this.scannedBytes === 0 && this.#bytes + bytes.length >= this.neededBytes;
  }

  /** Appends a copy of `bytes`. With `blockBytes`, input up to that size is collected in one block. */
  push(bytes: Uint8Array, blockBytes = 0): void {
    const length = this.#bytes + bytes.length;
    const needsBlock = blockBytes > Math.max(length, this.#bytes + this.spareBytes);
    const isGathered = needsBlock && this.#gather([...this.#parts, bytes], 0, length, blockBytes);
    if (!isGathered && !this.#putInBlock(bytes) && !this.#putInLongerBlock(bytes))
      this.#parts.push(bytes.slice());
    this.#bytes += bytes.length;
    this.#changed();
  }

  #putInBlock(bytes: Uint8Array): boolean {
    const at = this.#inBlock.length;
    if (at !== 0 && this.#parts.at(-1) !== this.#inBlock) return false;
    this.#block ??= this.#blocks.lend(bytes.length);
    if (this.#block === undefined || at + bytes.length > this.#block.length) return false;
    this.#block.set(bytes, at);
    this.#inBlock = this.#block.subarray(0, at + bytes.length);
    if (at !== 0) this.#parts.pop();
    this.#parts.push(this.#inBlock);
    return true;
  }

  /** Moves a long command that has outgrown its block to a block of at least twice the size. */
  #putInLongerBlock(bytes: Uint8Array): boolean {
    if (this.neededBytes < LONG_BYTES) return false;
    const length = this.#bytes + bytes.length;
    const size = Math.max(this.neededBytes + TRAILER_BYTES, length, 2 * this.#bytes);
    return this.#gather([...this.#parts, bytes], 0, length, size);
  }

  /** Replaces #parts with a copy of the end of `parts`, if a block of `size` bytes is available. */
  #gather(parts: readonly Uint8Array[], offset: number, length: number, size: number): boolean {
    const block = this.#blocks.lendLong(size);
    if (block === undefined) return false;
    copyTail(parts, offset, block);
    if (this.#block !== undefined) this.#blocks.takeBack(this.#block);
    this.#block = block;
    this.#isBlockLong = true;
    this.#inBlock = block.subarray(0, length);
    this.#parts = [this.#inBlock];
    return true;
  }

  /**
   * Replaces the buffer with a copy of the last `length` bytes of `parts`, which start at `offset`.
   * At least `wanted` more bytes will follow.
   */
  keep(parts: readonly Uint8Array[], offset: number, length: number, wanted: number): void {
    const size = length + wanted;
    const isGathered =
      size >= LONG_BYTES && this.#gather(parts, offset, length, size + TRAILER_BYTES);
    this.#set(isGathered ? this.#parts : [tail(parts, offset, length)], length);
  }

  /** Prepends `bytes`, or replaces the whole buffer with them if `replaces` is set. */
  begin(bytes: Uint8Array, replaces = false): void {
    const parts = replaces ? [] : this.#parts;
    this.#set([bytes, ...parts], bytes.length + (replaces ? 0 : this.#bytes));
  }

  /** Empties the buffer and passes its contents to `use`. They are valid only during that call. */
  take(use?: (parts: readonly Uint8Array[]) => void): void {
    const [parts, block] = [this.#parts, this.#block];
    this.#block = undefined;
    this.#isBlockLong = false;
    this.#inBlock = EMPTY;
    this.#set([], 0);
    try {
      use?.(parts);
    } finally {
      if (block !== undefined) this.#blocks.takeBack(block);
    }
  }

  /** Like take(), with `bytes` after the contents. */
  takeWith(bytes: Uint8Array, use: (parts: readonly Uint8Array[]) => void): void {
    const isInBlock = this.#block !== undefined && this.#putInBlock(bytes);
    this.take(isInBlock ? use : (parts) => use([...parts, bytes]));
  }

  /** Like unread(), but the result may be a view that is valid until the buffer changes. */
  unscanned(): Uint8Array {
    return this.#parts.length === 1 ? this.#parts[0]!.subarray(this.scannedBytes) : this.unread();
  }

  /** Returns a copy of the input that the kernel has not scanned. */
  unread(): Uint8Array {
    return tail(this.#parts, this.scannedBytes, this.#bytes - this.scannedBytes);
  }

  /** Resets the parsing progress, so that the next input triggers a new attempt. */
  forgetProgress(): void {
    this.neededBytes = 0;
    this.scannedBytes = 0;
  }

  #set(parts: Uint8Array[], bytes: number): void {
    this.#parts = parts;
    this.#bytes = bytes;
    this.forgetProgress();
    this.#changed();
  }
}

/** Returns a copy of the last `length` bytes of `parts`, which start at `offset`. */
export function tail(parts: readonly Uint8Array[], offset: number, length: number): Uint8Array {
  if (length === 0) return EMPTY;
  if (parts.length === 1) return parts[0]!.slice(offset);
  const bytes = new Uint8Array(length);
  copyTail(parts, offset, bytes);
  return bytes;
}

/** Copies the bytes of `parts` from `offset` on to the start of `bytes`. */
function copyTail(parts: readonly Uint8Array[], offset: number, bytes: Uint8Array): void {
  let start = 0;
  for (const part of parts) {
    const from = Math.max(0, offset - start);
    if (from < part.length) bytes.set(part.subarray(from), start + from - offset);
    start += part.length;
  }
}

/** Returns views of the bytes of `parts` before an offset, and of those from the offset on. */
export function splitParts(
  parts: readonly Uint8Array[],
  offset: number,
): [Uint8Array[], Uint8Array[]] {
  const before: Uint8Array[] = [];
  const after: Uint8Array[] = [];
  let left = offset;
  for (const part of parts) {
    if (left > 0) before.push(part.subarray(0, left));
    if (left < part.length) after.push(part.subarray(Math.max(0, left)));
    left -= part.length;
  }
  return [before, after];
}
