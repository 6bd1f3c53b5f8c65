// Implements HRANDFIELD, SRANDMEMBER and ZRANDMEMBER. Multiple elements are drawn in steps, from a
// snapshot taken when the command arrived.

import { type Call, CommandError, syntaxError } from "../store/command.ts";
import type { Database } from "../store/database.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import { KIND } from "../store/kernel/kernel-types.ts";
import { BufferedReplies } from "../store/slices/buffered-replies.ts";
import { HeldElements, TELL, tellRanks } from "../store/slices/held-elements.ts";
import type { LongReply, LongWork, Steps } from "../store/slices/steps.ts";
import { draw, drawnOf, outOfRange } from "./draw.ts";
import { openElements } from "./hash-value.ts";
import { readInteger } from "./parse.ts";

/** For each kind of collection, the option that also requests the values. */
const OPTIONS = { [KIND.hash]: "withvalues", [KIND.set]: undefined, [KIND.zset]: "withscores" };
/** Up to this many elements are drawn in a single step. */
const FEW_DRAWN = 32;
type DrawnKind = keyof typeof OPTIONS;

/**
 * The requested number of elements, and whether to include values. A negative count allows repeats.
 */
export interface Wanted {
  readonly count: number;
  readonly withValues: boolean;
}

interface Drawing extends Wanted {
  readonly database: Database;
  readonly key: Uint8Array;
  readonly kind: DrawnKind;
}

/**
 * Replies with random elements of the collection at argument 1: one element, or the count in
 * argument 2.
 */
export function replyRandom(call: Call, kind: DrawnKind): void {
  const { args, database, reply, store } = call;
  const isOne = args.length === 2;
  const wanted = isOne ? { count: 1, withValues: false } : readWanted(call, OPTIONS[kind]);
  const entry = database.find(call.key(1));
  const elements = openElements(store, database, call.key(1), kind);
  const { size } = elements;
  if (isOne) {
    if (size === 0) reply.null();
    else reply.bulk(elements.at(store.randomBelow(size)).name);
    return;
  }
  const { count, withValues } = wanted;
  const length = drawnOf(size, count);
  if (size !== 0 && count >= size && database.encoding(entry) === "intset") {
    // The whole set, in ascending order.
    reply.array(size);
    for (const name of elements.names(0, size)) reply.latin1(name);
    return;
  }
  const held = length > FEW_DRAWN ? HeldElements.hold(store) : undefined;
  if (held !== undefined) {
    const drawing = { ...wanted, database, key: args.bytes(1), kind };
    call.goOn(new RandomElements(store, held, drawing));
    return;
  }
  if (withValues) reply.pairs(length);
  else reply.array(length);
  const ranks = new Ranks(store, size, count);
  const output = { encoded: (part: Uint8Array) => reply.raw(part) };
  while (ranks.next !== undefined)
    tellRanks(store, output, ranks, flagsOf(kind, withValues, reply));
}

/** Returns the TELL flags for one drawn element. */
function flagsOf(kind: DrawnKind, withValues: boolean, { protocol }: LongReply): number {
  if (!withValues) return TELL.names;
  const value = kind === KIND.zset ? TELL.scores : TELL.values;
  return TELL.names | value | TELL.nested | (protocol === 3 ? TELL.resp3 : 0);
}

const LONG_MAX = 2n ** 63n - 1n;

/**
 * Parses the count in argument 2 and the option after it. `option` is undefined if the command has
 * none.
 */
export function readWanted({ args }: Pick<Call, "args">, option: string | undefined): Wanted {
  if (option === undefined && args.length > 3) throw syntaxError();
  const count = readInteger(args, 2);
  if (count < -LONG_MAX) {
    throw new CommandError(
      `ERR value is out of range, value must between ${-LONG_MAX} and ${LONG_MAX}`,
    );
  }
  if (args.length > 4) throw syntaxError();
  if (args.length === 4) {
    if (args.word(3) !== option) throw syntaxError();
    if (count < -LONG_MAX / 2n || count > LONG_MAX / 2n) throw outOfRange();
  }
  return { count: Number(count), withValues: args.length === 4 };
}

class RandomElements implements LongWork {
  readonly #store: EmbeddedStore;
  readonly #held: HeldElements;
  readonly #drawing: Drawing;
  readonly #found = new BufferedReplies();

  constructor(store: EmbeddedStore, held: HeldElements, drawing: Drawing) {
    this.#store = store;
    this.#held = held;
    this.#drawing = drawing;
  }

  get heldBytes(): number {
    return this.#found.bytes;
  }

  *steps(reply: LongReply): Steps {
    const { count, database, key, kind, withValues } = this.#drawing;
    const what = flagsOf(kind, withValues, reply);
    let { size } = this.#held;
    let ranks = new Ranks(this.#store, size, count);
    let isHeld = true;
    try {
      while (ranks.next !== undefined) {
        if (isHeld && !this.#held.open()) {
          // The kernel dropped the snapshot, so start again and finish without yielding.
          isHeld = false;
          this.#found.clear();
          size = openElements(this.#store, database, this.#store.place(key), kind).size;
          ranks = new Ranks(this.#store, size, count);
          continue;
        }
        tellRanks(this.#store, this.#found, ranks, what);
        reply.checkLimit(this.#found.bytes);
        if (isHeld) yield;
      }
    } finally {
      this.#held.release();
    }
    const length = drawnOf(size, count);
    yield* this.#found.writeTo(reply, () => {
      if (withValues) reply.pairs(length);
      else reply.array(length);
    });
  }
}

/** An iterator over random ranks that can peek at the next rank. */
class Ranks {
  readonly #ranks: Iterator<number>;
  next: number | undefined;

  constructor(store: EmbeddedStore, size: number, count: number) {
    const ranks = draw(size, drawnOf(size, count), count < 0, (bound) => store.randomBelow(bound));
    this.#ranks = ranks[Symbol.iterator]();
    this.pass();
  }

  pass(): void {
    const { done, value } = this.#ranks.next();
    this.next = done ? undefined : value;
  }
}
