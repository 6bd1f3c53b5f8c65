// Commands of the kernel that tell elements of a collection (HGETALL, SMEMBERS, LRANGE, ZRANGE …):
// in steps where there are many of them.

import type { Database } from "../database.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { BufferedReplies } from "../slices/buffered-replies.ts";
import { HeldElements, TELL, tellSome } from "../slices/held-elements.ts";
import type { LongReply, LongWork, Steps } from "../slices/steps.ts";
import type { Call } from "./command.ts";
import { runInKernel } from "./kernel-command.ts";
import { withWords } from "./kernel-words.ts";

/**
 * Has the kernel run the command. What its reply has no room for is told in steps, as it is now.
 */
export function tellElements(call: Call): void {
  const { database, store } = call;
  const { memory, types } = store;
  const inSteps = (area: number): boolean => {
    const held = HeldElements.hold(store);
    if (held === undefined) return false;
    const head = memory.bytes.slice(area, memory.bytes.indexOf(LF, area) + 1);
    const [rank, count, what] = [0, 1, 2].map((index) => types.tellingOf(index) >>> 0);
    const words = Array.from({ length: call.args.length }, (_, index) => call.args.bytes(index));
    // It counts as an access.
    database.find(call.key(1));
    const telling = { rank: rank!, count: count!, what: what! };
    call.goOn(new LongTelling(store, database, held, head, telling, words));
    return true;
  };
  runInKernel(call, inSteps, true);
}

/** Which elements are told, and what of them (TELL). */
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

  /** `head`: what the reply begins with; `words`: the command. */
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
      for (let done = 0; done < count; ) {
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

  /** Runs the command once more, and in one go. */
  #runAgain(reply: LongReply): void {
    const [store, database] = [this.#store, this.#database];
    withWords(store, this.#words, (args) =>
      runInKernel({ store, database, args, reply }, undefined, true),
    );
  }
}

const LF = 10;
