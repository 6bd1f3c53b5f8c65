/**
 * Where the commands of the log lie: blocks that are filled one after the other, and used again when the log has let go of all that is in them.
 * With memory of its own for each entry, the garbage collector took a third of the time of all members.
 */
import type { EntryMemory } from "../raft/log.ts";
import type { LogIndex } from "../raft/position.ts";

interface Block {
  readonly bytes: Uint8Array;
  /** The last entry that has something in it. */
  last: LogIndex;
}

const BLOCK_BYTES = 1024 * 1024;
/** What is longer has memory of its own. */
const MAX_SHARED_BYTES = BLOCK_BYTES / 2;
/** Blocks that are kept for what comes. */
const MAX_SPARE = 64;
/** Blocks of a long log, and how many it gets at a time at most. */
const LONG_BLOCKS = 16;
const MOST_AT_A_TIME = 32;

export class LogMemory implements EntryMemory {
  /** The oldest first; the last one is being filled. */
  #blocks: Block[] = [];
  #filled = 0;
  /** The log has let go of them, and messages may still have what is in them. */
  #left: Uint8Array[] = [];
  readonly #spare: Uint8Array[] = [];
  #unused = new Uint8Array(0);

  keep(command: Uint8Array, index: LogIndex): Uint8Array {
    const { length } = command;
    if (length > MAX_SHARED_BYTES) return command.slice();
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

  /**
   * A long log gets many blocks at a time. V8 collects all garbage whenever buffers have grown by a few MB, however much more than that it was, and the
   * system gives no memory for those that were not used yet.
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
    const used = this.#blocks.findIndex(({ last }) => last > index);
    // The one that is being filled stays.
    const count = used === -1 ? this.#blocks.length - 1 : Math.min(used, this.#blocks.length - 1);
    if (count <= 0) return;
    for (const { bytes } of this.#blocks.splice(0, count)) this.#left.push(bytes);
  }

  forget(): void {
    this.#blocks = [];
    this.#left = [];
  }

  /** No message is on its way that was made until now. */
  settle(): void {
    if (this.#left.length === 0) return;
    for (const bytes of this.#left) if (this.#spare.length < MAX_SPARE) this.#spare.push(bytes);
    this.#left = [];
  }
}
