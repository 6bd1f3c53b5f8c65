/**
 * Stores the commands of the Raft log in large blocks. Blocks are filled in order, and reused once
 * all their entries are compacted. A separate buffer per entry would make the members spend a third
 * of their time in garbage collection.
 */
import type { BufferPool } from "../../base/buffer-pool.ts";
import type { EntryMemory } from "../../raft/log.ts";
import type { LogIndex } from "../../raft/position.ts";

interface Block {
  readonly bytes: Uint8Array;
  /** The index of the last entry stored in the block. */
  last: LogIndex;
}

const BLOCK_BYTES = 1024 * 1024;
/** A command longer than this gets its own buffer. */
const MAX_SHARED_BYTES = BLOCK_BYTES / 2;
/** The maximum number of free blocks cached for reuse. */
const MAX_SPARE = 32;
/** From LONG_BLOCKS blocks on, blocks are allocated in groups of up to MOST_AT_A_TIME. */
const LONG_BLOCKS = 16;
const MOST_AT_A_TIME = 32;
const NO_BYTES = new Uint8Array(0);

export class LogMemory implements EntryMemory {
  /** The blocks in use, oldest first. The last block is being filled. */
  #blocks: Block[] = [];
  #filled = 0;
  /** Blocks that the log has released, but to which unsent messages may still refer. */
  #left: Uint8Array[] = [];
  readonly #spare: Uint8Array[] = [];
  #unused = NO_BYTES;
  readonly #pool: BufferPool | undefined;
  /** The borrowed buffers of long commands: those in the log, and those that it has released. */
  #long: Block[] = [];
  #longLeft: Uint8Array[] = [];

  constructor(pool?: BufferPool) {
    this.#pool = pool;
  }

  keep(command: Uint8Array, index: LogIndex): Uint8Array {
    const { length } = command;
    if (length > MAX_SHARED_BYTES) return this.#keepLong(command, index);
    let block = this.#blocks.at(-1);
    if (block === undefined || this.#filled + length > BLOCK_BYTES) {
      block = { bytes: this.#spare.pop() ?? this.#newBlock(), last: index };
      this.#blocks.push(block);
      this.#filled = 0;
    }
    const at = this.#filled;
    this.#filled += length;
    block.bytes.set(command, at);
    block.last = Math.max(block.last, index);
    return block.bytes.subarray(at, this.#filled);
  }

  #keepLong(command: Uint8Array, index: LogIndex): Uint8Array {
    if (this.#pool === undefined) return command.slice();
    const bytes = this.#pool.copy(command);
    this.#long.push({ bytes, last: index });
    return bytes;
  }

  /**
   * Allocates several blocks at a time for a long log. V8 runs a full garbage collection whenever
   * buffers have grown by a few MB, regardless of the size of the allocation. Untouched blocks use
   * no physical memory.
   */
  #newBlock(): Uint8Array {
    if (this.#unused.length === 0) {
      const { length } = this.#blocks;
      const count = length < LONG_BLOCKS ? 1 : Math.min(MOST_AT_A_TIME, length >> 1);
      this.#unused = new Uint8Array(count * BLOCK_BYTES);
    }
    const block = this.#unused.subarray(0, BLOCK_BYTES);
    this.#unused = this.#unused.subarray(BLOCK_BYTES);
    return block;
  }

  free(index: LogIndex): void {
    for (const { bytes, last } of this.#long) if (last <= index) this.#longLeft.push(bytes);
    this.#long = this.#long.filter(({ last }) => last > index);
    const used = this.#blocks.findIndex(({ last }) => last > index);
    // Never release the block that is being filled.
    const count = used === -1 ? this.#blocks.length - 1 : Math.min(used, this.#blocks.length - 1);
    if (count <= 0) return;
    for (const { bytes } of this.#blocks.splice(0, count)) this.#left.push(bytes);
  }

  forget(): void {
    this.#blocks = [];
    this.#long = [];
    this.#longLeft = [];
    this.#left = [];
  }

  /** Makes released blocks reusable. Call it when all messages created so far have been sent. */
  settle(): void {
    while (this.#longLeft.length !== 0) this.#pool!.give(this.#longLeft.pop()!);
    if (this.#left.length === 0) return;
    for (const bytes of this.#left) if (this.#spare.length < MAX_SPARE) this.#spare.push(bytes);
    this.#left = [];
  }

  /** Drops the free blocks, so that their memory can return to the system. */
  shrink(): void {
    this.#spare.length = 0;
    this.#unused = NO_BYTES;
  }
}
