// Copies a large Bloom filter in steps, while clients add items to it. The copy is also persisted and
// replicated in steps. See src/commands/bloom/README.md.

import { REMOVAL_MODE } from "../../base/layouts/collections.ts";
import { FILTER } from "../../base/layouts/filters.ts";
import { FilterReader, headerIn, openFilter } from "../../store/bloom/filter-reader.ts";
import { StagedFilter } from "../../store/bloom/staged-filter.ts";
import type { Call } from "../../store/command.ts";
import type { Database } from "../../store/database.ts";
import type { Elements } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Computation } from "../../store/slices/computation.ts";
import { removalKernelOf } from "../../store/slices/long-removal.ts";
import type { LongReply, LongWork, Steps } from "../../store/slices/steps.ts";
import { LongCopy } from "../generic/long-copy.ts";

/** A filter with up to this many blocks is copied like other collections. */
const FEW_BLOCKS = 1024;

/** Returns true if an open collection is a large filter, and has its header. */
export const isLongFilterCopy = (source: Elements | undefined): boolean =>
  source?.kind === FILTER.kind && source.size > FEW_BLOCKS && headerIn(source) !== undefined;

/** Starts the COPY of a large filter. Returns false if it must be copied like other collections. */
export function startFilterCopy(call: Call, target: Database, replace: boolean): boolean {
  const { store } = call;
  if (store.hasRingKernel) return selectInRing(call, target);
  if (!call.mayYield || (store.changes.isKept && store.sliceLog === undefined)) return false;
  call.goOn(new FilterCopy(call, target, replace));
  return true;
}

/** Leaves the copy to ring/commands/batches/sliced-write.ts, unless the command must run at once. */
function selectInRing(call: Call, target: Database): boolean {
  const { database, reply, store } = call;
  const hasRoom = store.makeRoom(database.objectBytes(database.peek(call.key(1))));
  // Freeing memory may have evicted the source.
  if (!hasRoom || database.peek(call.key(1)) === 0) throw store.outOfMemory();
  const mode = removalKernelOf(store).selectCopy(target.index);
  if (mode === REMOVAL_MODE.defer) reply.integer(1);
  return mode !== REMOVAL_MODE.atOnce;
}

class FilterCopy implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #database: Database;
  readonly #source: Uint8Array;
  readonly #target: { readonly database: Database; readonly key: Uint8Array };
  readonly #replace: boolean;
  readonly #fallback: LongCopy;

  constructor(call: Call, target: Database, replace: boolean) {
    this.#store = call.store;
    this.#database = call.database;
    this.#source = call.args.bytes(1);
    this.#target = { database: target, key: call.args.bytes(2) };
    this.#replace = replace;
    this.#fallback = new LongCopy(call, target, replace);
  }

  *steps(reply: LongReply): Steps {
    if (this.#mayCopy() && (yield* this.#copy())) reply.integer(1);
    else yield* this.#fallback.steps(reply);
  }

  /** Returns false, with nothing written, if another client has deleted or replaced one of the keys. */
  *#copy(): Computation<boolean> {
    const [store, database] = [this.#store, this.#database];
    const expiry = database.expiry(database.peek(store.place(this.#source)));
    const reader = new FilterReader(database, this.#source);
    const staged = new StagedFilter(store, { ...this.#target, expiry });
    try {
      for (const blocks of reader.batches()) {
        staged.add(blocks);
        yield;
      }
      const hasExpired = expiry !== 0 && expiry <= store.expiredUpTo;
      if (reader.isReplaced || hasExpired || !this.#mayCopy()) return false;
      staged.add([{ name: new Uint8Array(0), value: reader.header! }]);
      staged.commit();
      return true;
    } finally {
      reader.release();
      staged.release();
    }
  }

  #mayCopy(): boolean {
    const { database, key } = this.#target;
    if (!this.#replace && database.peek(this.#store.place(key)) !== 0) return false;
    return isLongFilterCopy(openFilter(this.#database, this.#source));
  }
}
