// Copies a large collection in steps. The target is written at the end if the source is unchanged.
// Otherwise the copy restarts, and after a few attempts it runs in a single step.

import type { Database, Key } from "../../store/database.ts";
import { Elements } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { HeldElements } from "../../store/slices/held-elements.ts";
import { placeBoth } from "../../store/slices/staging-key.ts";
import type { LongReply, LongWork, Steps } from "../../store/slices/steps.ts";
import { type CopyCall, copyValue } from "./copy-value.ts";

/** The maximum number of elements that are copied in a single step. */
export const FEW_COPIED = 10_000;

const MAX_ROUNDS = 3;
/** The number of leaves that one step copies. A leaf is at most 1 KiB. */
const STEP_LEAVES = 64;
const STEP_BYTES = STEP_LEAVES * 1024;
/** The size of a record without its key. */
const RECORD_BYTES = 128;

/** The kernel's handles for the copies of a collection's trees, or 0 for none. */
type Trees = [elements: number, scores: number];

/** See Database.version(). Undefined if the key is missing. */
type Version = bigint | string | undefined;

export class LongCopy implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #database: Database;
  readonly #target: Database;
  readonly #keys: readonly [Uint8Array, Uint8Array];
  readonly #replace: boolean;

  constructor(call: CopyCall, target: Database, replace: boolean) {
    const bytesOf = ({ pointer, length }: Key) =>
      call.store.memory.bytes.slice(pointer, pointer + length);
    this.#store = call.store;
    this.#database = call.database;
    this.#target = target;
    this.#keys = [bytesOf(call.key(1)), bytesOf(call.key(2))];
    this.#replace = replace;
  }

  *steps(reply: LongReply): Steps {
    for (let round = 0; round < MAX_ROUNDS; round++) {
      if (!this.#replace && this.#target.peek(this.#place()[1]) !== 0) break;
      yield* this.#forget();
      const stamp = this.#stamp();
      const source = new Elements(this.#store, this.#database.index, this.#place()[0]);
      const held = source.size > FEW_COPIED ? HeldElements.hold(this.#store) : undefined;
      if (held === undefined) break;
      const trees: Trees = [0, 0];
      try {
        const isSorted = source.kind === KIND.zset;
        const isCopied = yield* this.#copy(held, trees, isSorted, stamp);
        if (isCopied && this.#end(trees, stamp)) {
          reply.integer(1);
          return;
        }
      } finally {
        held.release();
        for (const top of trees) if (top !== 0) this.#store.types.copyDrop(top);
      }
    }
    const keys = this.#place();
    const call = {
      store: this.#store,
      database: this.#database,
      key: (index: number) => keys[index - 1]!,
    };
    reply.integer(copyValue(call, this.#target, this.#replace) ? 1 : 0);
  }

  /**
   * Purges the scores of removed members from a sorted set, because a copy must not contain them.
   */
  *#forget(): Steps {
    const store = this.#store;
    for (;;) {
      const { size } = new Elements(store, this.#database.index, this.#place()[0]);
      if (size <= FEW_COPIED || store.types.collectionForget() === 0) return;
      yield;
    }
  }

  /** Copies the held collection. Returns false if the source has changed. */
  *#copy(
    held: HeldElements,
    trees: Trees,
    isSorted: boolean,
    stamp: Version,
  ): Generator<undefined, boolean, void> {
    const store = this.#store;
    const types = store.types;
    for (const tree of isSorted ? ([0, 1] as const) : ([0] as const)) {
      for (let rank = 0; rank < held.size;) {
        if (!store.makeRoom(STEP_BYTES)) throw store.outOfMemory();
        if (this.#stamp() !== stamp || !held.open()) return false;
        if (rank === 0) trees[tree] = types.copyNodes(tree) >>> 0;
        if (trees[tree] !== 0) rank = types.copyLeaves(tree, trees[tree], rank, STEP_LEAVES) >>> 0;
        if (rank === 0) throw store.outOfMemory();
        yield;
      }
    }
    const entry = this.#database.peek(this.#place()[0]);
    if (this.#stamp() !== stamp || !this.#database.hasExpiringFields(entry)) return true;
    if (!held.open()) return false;
    trees[1] = types.copyNodes(1) >>> 0;
    if (trees[1] === 0) throw store.outOfMemory();
    return true;
  }

  /**
   * Installs the copied trees at the target. Returns false if the source has changed, or if the
   * target exists and must not be replaced.
   */
  #end(trees: Trees, stamp: Version): boolean {
    const store = this.#store;
    if (!store.makeRoom(this.#keys[1].length + RECORD_BYTES)) throw store.outOfMemory();
    if (this.#stamp() !== stamp) return false;
    const [from, to] = this.#place();
    if (!this.#replace && this.#target.find(to) !== 0) return false;
    const [source, target] = [this.#database.index, this.#target.index];
    const { pointer, length } = from;
    const placed = store.types.copyEnd(
      ...([source, pointer, length, target, to.pointer, to.length] as const),
      ...trees,
    );
    if (placed <= 0) throw store.outOfMemory();
    trees.fill(0);
    return true;
  }

  /** Returns the version of the source, or undefined if the source no longer exists. */
  #stamp(): Version {
    const entry = this.#database.peek(this.#place()[0]);
    return entry === 0 ? undefined : this.#database.version(entry);
  }

  #place(): [Key, Key] {
    return placeBoth(this.#store, ...this.#keys);
  }
}
