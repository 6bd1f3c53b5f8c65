// Pops very many elements (LPOP, SPOP, ZPOPMIN, LMPOP …). The elements are removed from their key
// atomically, and the reply is written in steps.

import type { Call, Command } from "../store/command.ts";
import { Elements } from "../store/elements.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { BufferedReplies } from "../store/slices/buffered-replies.ts";
import { TELL, tellSome } from "../store/slices/held-elements.ts";
import { removalKernelOf } from "../store/slices/long-removal.ts";
import { StagingKey } from "../store/slices/staging-key.ts";
import type { LongReply, LongWork, Steps } from "../store/slices/steps.ts";
import { openElements } from "./hash-value.ts";
import { runInKernel } from "./kernel-command.ts";

/** Up to this many elements are removed and returned in a single step. */
const FEW_POPPED = 1000;

/** Returns true if popMany() should remove the elements. */
export const isLongPop = (store: EmbeddedStore, count: number): boolean =>
  count > FEW_POPPED && (!store.hasRingKernel || removalKernelOf(store).isSlicedPop(count) !== 0);

/** Describes the elements to pop and the form of the reply. */
export interface Popped {
  readonly count: number;
  /** The position of the key among the keys of the command. */
  readonly keyPosition: number;
  /** True to pop from the end, last element first. */
  readonly isLast: boolean;
  /** The TELL flags that select the parts of each element. */
  readonly what: number;
  /** Writes the header of the reply. */
  head(reply: LongReply): void;
}

const TYPES = {
  [KIND.list]: {
    what: TELL.names,
    head: (reply: LongReply, count: number) => reply.array(count),
  },
  [KIND.set]: {
    what: TELL.names,
    head: (reply: LongReply, count: number) => reply.set(count),
  },
  [KIND.zset]: {
    what: TELL.names | TELL.scores | TELL.nested,
    head: (reply: LongReply, count: number) =>
      reply.array(reply.protocol === 2 ? count * 2 : count),
  },
};

/**
 * Implements LPOP and similar commands. The kernel runs them unless the count in argument 2 selects
 * very many elements.
 */
export const popping = (kind: keyof typeof TYPES, isLast = false): Command["run"] => {
  const { what, head } = TYPES[kind];
  return (call) =>
    runInKernel(call, () => {
      const { args, database, store } = call;
      const { size } = openElements(store, database, call.key(1), kind);
      const count = args.length === 2 ? 1 : Math.min(Number(args.text(2)), size);
      if (!isLongPop(store, count)) return false;
      popMany(call, 1, {
        count,
        keyPosition: 0,
        isLast,
        what,
        head: (reply) => head(reply, count),
      });
      return true;
    });
};

/**
 * Pops elements from the key in argument `key`, which must have that many, and replies with them.
 */
export function popMany(call: Call, key: number, popped: Popped): void {
  const { args, database, store } = call;
  const { count, isLast } = popped;
  // Count the pop as an access.
  database.find(call.key(key));
  const { size } = new Elements(store, database.index, call.key(key));
  const rank = isLast ? size - count : 0;
  if (store.hasRingKernel) {
    // The executor removes the elements in slices, and appends them to the reply.
    const what = flagsOf(popped, call.reply);
    if (removalKernelOf(store).defersPop(rank, count, popped.keyPosition, what) === 0) return;
    store.types.collectionSettle();
    popped.head(call.reply);
    return;
  }
  const staging = StagingKey.take(store, database, args.bytes(key), rank, count);
  call.goOn(new LongPop(store, staging, popped));
}

const flagsOf = ({ what, isLast }: Popped, { protocol }: LongReply): number =>
  what | (isLast ? TELL.backwards : 0) | (protocol === 3 ? TELL.resp3 : 0);

class LongPop implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #staging: StagingKey;
  readonly #popped: Popped;
  readonly #found = new BufferedReplies();

  constructor(store: EmbeddedStore, staging: StagingKey, popped: Popped) {
    this.#store = store;
    this.#staging = staging;
    this.#popped = popped;
  }

  get heldBytes(): number {
    return this.#found.bytes;
  }

  *steps(reply: LongReply): Steps {
    const { count, isLast } = this.#popped;
    const told = flagsOf(this.#popped, reply);
    try {
      for (let done = 0; done < count;) {
        this.#staging.open();
        const rank = isLast ? count - 1 - done : done;
        done += tellSome(this.#store, this.#found, rank, count - done, told);
        reply.checkLimit(this.#found.bytes);
        yield;
      }
    } finally {
      this.#staging.release();
    }
    yield* this.#found.writeTo(reply, () => this.#popped.head(reply));
  }
}
