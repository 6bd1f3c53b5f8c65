// Writes a large XREAD reply in steps. The reply shows the streams as they were when the command
// began.

import { RespWriter } from "../../codec/resp-writer.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { BufferedReplies } from "../../store/slices/buffered-replies.ts";
import { HeldElements, TELL, tellSome } from "../../store/slices/held-elements.ts";
import type { LongReply, LongWork, Steps } from "../../store/slices/steps.ts";
import type { StreamValue } from "./stream-value.ts";

/** Replies with up to this number of entries are written in a single step. */
export const FEW_ENTRIES = 1000;

/** The `count` entries of a stream that start at a rank. */
export interface EntryRange {
  readonly key: Uint8Array;
  readonly stream: StreamValue;
  readonly rank: number;
  readonly count: number;
}

export class LongEntries implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #ranges: readonly (EntryRange & { readonly held: HeldElements })[];
  readonly #runAgain: (reply: LongReply) => void;
  readonly #found = new BufferedReplies();

  /** `runAgain` runs the command in a single step, if the kernel has had to release the streams. */
  private constructor(
    store: EmbeddedStore,
    ranges: readonly (EntryRange & { readonly held: HeldElements })[],
    runAgain: (reply: LongReply) => void,
  ) {
    this.#store = store;
    this.#ranges = ranges;
    this.#runAgain = runAgain;
  }

  /** Holds the current state of the streams. Returns undefined if that is not possible. */
  static of(
    store: EmbeddedStore,
    ranges: readonly EntryRange[],
    runAgain: (reply: LongReply) => void,
  ): LongEntries | undefined {
    const held = ranges.flatMap((range) => {
      range.stream.open();
      const held = HeldElements.hold(store);
      return held === undefined ? [] : [{ ...range, held }];
    });
    if (held.length === ranges.length) return new LongEntries(store, held, runAgain);
    for (const range of held) range.held.release();
    return undefined;
  }

  get heldBytes(): number {
    return this.#found.bytes;
  }

  *steps(reply: LongReply): Steps {
    const what = TELL.entries | (reply.protocol === 3 ? TELL.resp3 : 0);
    try {
      for (const { key, rank, count, held } of this.#ranges) {
        const head = new RespWriter();
        if (reply.protocol === 2) head.array(2);
        head.bulk(key);
        head.array(count);
        this.#found.encoded(head.view());
        for (let done = 0; done < count;) {
          if (!held.open()) {
            this.#found.clear();
            this.#runAgain(reply);
            return;
          }
          done += tellSome(this.#store, this.#found, rank + done, count - done, what);
          reply.checkLimit(this.#found.bytes);
          yield;
        }
      }
    } finally {
      for (const { held } of this.#ranges) held.release();
    }
    const { length } = this.#ranges;
    yield* this.#found.writeTo(reply, () => {
      if (reply.protocol === 3) reply.map(length);
      else reply.array(length);
    });
  }
}
