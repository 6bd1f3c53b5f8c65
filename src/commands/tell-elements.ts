// Runs kernel commands that return elements of a collection (HGETALL, SMEMBERS, LRANGE, ZRANGE …).
// Large replies are produced in steps.

import { listOf } from "../base/list-of.ts";
import type { Call } from "../store/command.ts";
import type { Database } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { BufferedReplies } from "../store/slices/buffered-replies.ts";
import { HeldElements, TELL, tellSome } from "../store/slices/held-elements.ts";
import type { LongReply, LongWork, Steps } from "../store/slices/steps.ts";
import { runInKernel } from "./kernel-command.ts";
import { withWords } from "./kernel-words.ts";

/**
 * Runs the command in the kernel. If the elements do not fit into the kernel's reply, they are
 * returned in steps, from the collection as it is at the time of this call.
 */
export function tellElements(call: Call): void {
  const { database, store } = call;
  const { memory, types } = store;
  const inSteps = (area: number): boolean => {
    const held = HeldElements.hold(store);
    if (held === undefined) return false;
    const head = memory.bytes.slice(area, memory.bytes.indexOf(LF, area) + 1);
    const [rank, count, what] = [0, 1, 2].map((index) => types.tellingOf(index) >>> 0);
    const words = listOf(call.args.length, (index) => call.args.bytes(index));
    // Count this as an access to the key.
    database.find(call.key(1));
    const telling = { rank: rank!, count: count!, what: what! };
    call.goOn(new LongTelling(store, database, held, head, telling, words));
    return true;
  };
  runInKernel(call, inSteps, true);
}

/** The range of elements to return, and the TELL flags that select their parts. */
interface Telling {
  readonly rank: number;
  readonly count: number;
  readonly what: number;
}

class LongTelling implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #database: Database;
  readonly #held: HeldElements;
  readonly #head: Uint8Array;
  readonly #telling: Telling;
  readonly #words: readonly Uint8Array[];
  readonly #found = new BufferedReplies();

  /** `head` is the header of the reply, and `words` are the command's name and arguments. */
  constructor(
    store: EmbeddedStore,
    database: Database,
    held: HeldElements,
    head: Uint8Array,
    telling: Telling,
    words: readonly Uint8Array[],
  ) {
    this.#store = store;
    this.#database = database;
    this.#held = held;
    this.#head = head;
    this.#telling = telling;
    this.#words = words;
  }

  get heldBytes(): number {
    return this.#found.bytes;
  }

  *steps(reply: LongReply): Steps {
    const { rank, count, what } = this.#telling;
    const told = what | (reply.protocol === 3 ? TELL.resp3 : 0);
    const direction = (what & TELL.backwards) === 0 ? 1 : -1;
    try {
      for (let done = 0; done < count;) {
        if (!this.#held.open()) {
          this.#found.clear();
          this.#runAgain(reply);
          return;
        }
        const from = rank + done * direction;
        done += tellSome(this.#store, this.#found, from, count - done, told);
        reply.checkLimit(this.#found.bytes);
        yield;
      }
    } finally {
      this.#held.release();
    }
    yield* this.#found.writeTo(reply, () => reply.raw(this.#head));
  }

  /** Runs the command again, in a single step. */
  #runAgain(reply: LongReply): void {
    const [store, database] = [this.#store, this.#database];
    withWords(store, this.#words, (args) =>
      runInKernel({ store, database, args, reply }, undefined, true),
    );
  }
}

const LF = 10;
