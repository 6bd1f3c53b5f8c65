// What a client has sent that was not run yet: the beginning of a command, or what waits behind one.

import type { InputBlocks } from "./input-blocks.ts";

const EMPTY = new Uint8Array(0);

/** The door of the client. */
export interface InputOwner {
  readonly inputBlocks: InputBlocks;
  /** Hears how many bytes come, or, below 0, go. */
  addPending(bytes: number): void;
}

export class PendingInput {
  readonly #door: InputOwner;
  #parts: Uint8Array[] = [];
  /** What is lent, and the part that lies in it. */
  #block: Uint8Array | undefined;
  #inBlock: Uint8Array = EMPTY;
  #bytes = 0;
  /** How many bytes there must be before it is worth looking at them. */
  neededBytes = 0;
  /** Bytes that the kernel has read already of a long command. */
  scannedBytes = 0;

  constructor(door: InputOwner) {
    this.#door = door;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether it is worth looking at all there is and at bytes that follow, none of which the kernel has read. */
  isWholeWith(bytes: Uint8Array): boolean {
    return this.scannedBytes === 0 && this.#bytes + bytes.length >= this.neededBytes;
  }

  /** Takes a copy of bytes that follow. */
  push(bytes: Uint8Array): void {
    if (!this.#putInBlock(bytes)) this.#parts.push(bytes.slice());
    this.#bytes += bytes.length;
    this.#door.addPending(bytes.length);
  }

  #putInBlock(bytes: Uint8Array): boolean {
    const at = this.#inBlock.length;
    if (at !== 0 && this.#parts.at(-1) !== this.#inBlock) return false;
    this.#block ??= this.#door.inputBlocks.lend(bytes.length);
    if (this.#block === undefined || at + bytes.length > this.#block.length) return false;
    this.#block.set(bytes, at);
    this.#inBlock = this.#block.subarray(0, at + bytes.length);
    if (at !== 0) this.#parts.pop();
    this.#parts.push(this.#inBlock);
    return true;
  }

  /** Puts bytes in front of all, or, `alone`, in the place of all. */
  begin(bytes: Uint8Array, alone = false): void {
    const parts = alone ? [] : this.#parts;
    this.#set([bytes, ...parts], bytes.length + (alone ? 0 : this.#bytes));
  }

  /** Gives `use` all that there is, until that returns; from now on there is nothing. */
  take(use?: (parts: readonly Uint8Array[]) => void): void {
    const [parts, block] = [this.#parts, this.#block];
    this.#block = undefined;
    this.#inBlock = EMPTY;
    this.#set([], 0);
    try {
      use?.(parts);
    } finally {
      if (block !== undefined) this.#door.inputBlocks.takeBack(block);
    }
  }

  /** A copy of what the kernel has not read. */
  unread(): Uint8Array {
    return tail(this.#parts, this.scannedBytes, this.#bytes - this.scannedBytes);
  }

  /** It is looked at anew with whatever comes. */
  forgetProgress(): void {
    this.neededBytes = 0;
    this.scannedBytes = 0;
  }

  #set(parts: Uint8Array[], bytes: number): void {
    const more = bytes - this.#bytes;
    this.#parts = parts;
    this.#bytes = bytes;
    this.forgetProgress();
    this.#door.addPending(more);
  }
}

/** A copy of the last `length` bytes of `parts`, which begin at `offset`. */
export function tail(parts: readonly Uint8Array[], offset: number, length: number): Uint8Array {
  if (length === 0) return EMPTY;
  if (parts.length === 1) return parts[0]!.slice(offset);
  const bytes = new Uint8Array(length);
  let start = 0;
  for (const part of parts) {
    const from = Math.max(0, offset - start);
    if (from < part.length) bytes.set(part.subarray(from), start + from - offset);
    start += part.length;
  }
  return bytes;
}
