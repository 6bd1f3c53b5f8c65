// Compressed posting lists. A list maps sorted integer keys to counts, and is a sequence of small
// blocks in an arena. A posting is inserted or removed in place, so that deleted documents leave
// no garbage.
//
//   posting  varint (gap to the previous key in the block) * 2 + (count > 1) | [varint count]

import type { Arena } from "./arena.ts";
import { firstNotBefore } from "./binary-search.ts";
import { type VarintReader, VarintWriter } from "./varints.ts";

/** Appending starts a new block at this length. Blocks are short, because a change scans one. */
const FULL_BLOCK_BYTES = 90;
/** Inserting splits a block that exceeds this length. */
const MAX_BLOCK_BYTES = 120;
/** The memory for a block's place in the array of its list. */
const BLOCK_REFERENCE_BYTES = 24;

export interface PostingList {
  /**
   * Two numbers for each block except the last: its address, and the key at which the range of the
   * next block begins. Most lists have a single block.
   */
  blocks: number[] | undefined;
  /** The address of the last block, or 0 if the list is empty. */
  lastBlock: number;
  lastKey: number;
}

/** Changes posting lists. */
export class Postings {
  /** The number of postings in all lists. */
  size = 0;
  /** The memory outside the arena. */
  bytes = 0;
  readonly #arena: Arena;
  readonly #output = new VarintWriter();

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  /** Adds a key that is not in the list. */
  add(list: PostingList, key: number, count: number): void {
    this.size++;
    if (list.lastBlock === 0 || key > list.lastKey) this.#append(list, key, count);
    else this.#insert(list, key, count);
  }

  /** Removes a key that is in the list. */
  remove(list: PostingList, key: number): void {
    this.size--;
    const index = findBlock(list, key);
    const block = this.#seek(list, index, key);
    const { start, previousKey } = block;
    this.#output.length = 0;
    if (block.next()) this.#write(block.key - previousKey, block.count);
    if (start === 0 && this.#output.length === 0) this.#removeBlock(list, index);
    else this.#splice(list, index, start, block.end);
    if (key === list.lastKey && list.lastBlock !== 0) {
      list.lastKey = start > 0 ? previousKey : this.#seek(list, lastIndex(list), key).key;
    }
  }

  #append(list: PostingList, key: number, count: number): void {
    const length = list.lastBlock === 0 ? FULL_BLOCK_BYTES : this.#arena.length(list.lastBlock);
    this.#output.length = 0;
    if (length < FULL_BLOCK_BYTES) {
      this.#write(key - list.lastKey, count);
      this.#splice(list, lastIndex(list), length, length);
    } else {
      this.#write(key, count);
      this.#addBlockAfter(list, lastIndex(list), key);
    }
    list.lastKey = key;
  }

  #insert(list: PostingList, key: number, count: number): void {
    const index = findBlock(list, key);
    const block = this.#seek(list, index, key);
    this.#output.length = 0;
    this.#write(key - block.previousKey, count);
    if (block.key > key) this.#write(block.key - key, block.count);
    this.#splice(list, index, block.start, block.end);
    if (this.#arena.length(blockAt(list, index)) > MAX_BLOCK_BYTES) this.#split(list, index);
  }

  /** Moves the second half of a block into a new block. */
  #split(list: PostingList, index: number): void {
    const length = this.#arena.length(blockAt(list, index));
    const block = this.#seek(list, index, 0);
    while (block.end < length / 2) block.next();
    const { end: middle, key: lastKept } = block;
    this.#output.length = 0;
    for (let previous = 0; block.next(); previous = block.key) {
      this.#write(block.key - previous, block.count);
    }
    this.#addBlockAfter(list, index, lastKept + 1);
    this.#output.length = 0;
    this.#splice(list, index, middle, length);
  }

  /** Reads a block up to the first posting that is not before `key`, or else to its end. */
  #seek(list: PostingList, index: number, key: number): BlockReader {
    const block = new BlockReader(this.#arena.reader(blockAt(list, index)));
    while (block.next() && block.key < key);
    return block;
  }

  #write(gap: number, count: number): void {
    this.#output.write(gap * 2 + (count > 1 ? 1 : 0));
    if (count > 1) this.#output.write(count);
  }

  /** Replaces a range of a block with the output. */
  #splice(list: PostingList, index: number, from: number, to: number): void {
    setBlock(list, index, this.#arena.splice(blockAt(list, index), from, to, this.#output));
  }

  /** Stores the output as a new block, for the keys from `firstKey` onwards. */
  #addBlockAfter(list: PostingList, index: number, firstKey: number): void {
    if (list.lastBlock !== 0) {
      const address = blockAt(list, index);
      if (list.blocks === undefined) list.blocks = [address, firstKey];
      else list.blocks.splice(index * 2, 0, address, firstKey);
      this.bytes += BLOCK_REFERENCE_BYTES;
    }
    setBlock(list, index + 1, this.#arena.store(this.#output));
  }

  #removeBlock(list: PostingList, index: number): void {
    this.#arena.free(blockAt(list, index));
    if (lastIndex(list) > 0) this.bytes -= BLOCK_REFERENCE_BYTES;
    if (index === lastIndex(list)) list.lastBlock = list.blocks?.splice(-2)[0] ?? 0;
    else list.blocks!.splice(index * 2, 2);
  }
}

/** The key of a cursor that has passed the last posting. */
export const END = Number.POSITIVE_INFINITY;

/** Reads a posting list in order. After any change of the index, continue with restart(). */
export class PostingCursor {
  key = END;
  count = 0;
  readonly #arena: Arena;
  readonly #list: PostingList;
  #index = 0;
  #block: BlockReader | undefined;

  constructor(arena: Arena, list: PostingList) {
    this.#arena = arena;
    this.#list = list;
    this.restart(0);
  }

  /** Moves to the first posting that is not before `key`. */
  restart(key: number): void {
    this.#open(findBlock(this.#list, key));
    while (this.key < key) this.next();
  }

  /** Like restart(), but only moves forward, and is faster for a nearby key. */
  skipTo(key: number): void {
    const index = this.#index;
    while (this.key < key && this.#index === index) this.next();
    if (this.key < key) this.restart(key);
  }

  next(): void {
    const block = this.#block!;
    if (block.next()) {
      this.key = block.key;
      this.count = block.count;
    } else this.#open(this.#index + 1);
  }

  #open(index: number): void {
    this.#index = index;
    if (this.#list.lastBlock === 0 || index > lastIndex(this.#list)) {
      this.key = END;
      return;
    }
    this.#block = new BlockReader(this.#arena.reader(blockAt(this.#list, index)));
    this.next();
  }
}

/** Decodes the postings of one block. */
class BlockReader {
  key = 0;
  count = 0;
  previousKey = 0;
  /** The offset of the current posting in the block. */
  start = 0;
  readonly #input: VarintReader;
  readonly #origin: number;

  constructor(input: VarintReader) {
    this.#input = input;
    this.#origin = input.at;
  }

  /** The offset after the current posting. */
  get end(): number {
    return this.#input.at - this.#origin;
  }

  /** Reads the next posting, or returns false at the end of the block. */
  next(): boolean {
    const input = this.#input;
    this.start = this.end;
    this.previousKey = this.key;
    if (!input.hasMore) return false;
    const head = input.read();
    const hasCount = head & 1;
    this.key += (head - hasCount) / 2;
    this.count = hasCount ? input.read() : 1;
    return true;
  }
}

const lastIndex = (list: PostingList): number => (list.blocks?.length ?? 0) >>> 1;

const blockAt = (list: PostingList, index: number): number =>
  index < lastIndex(list) ? list.blocks![index * 2]! : list.lastBlock;

function setBlock(list: PostingList, index: number, address: number): void {
  if (index < lastIndex(list)) list.blocks![index * 2] = address;
  else list.lastBlock = address;
}

/** Returns the index of the block whose range has a key. */
function findBlock(list: PostingList, key: number): number {
  return firstNotBefore(0, lastIndex(list), (index) => list.blocks![index * 2 + 1]! <= key);
}
