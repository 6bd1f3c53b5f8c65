// Several collections that one command reads together (SINTER, ZUNIONSTORE …). Where they are long,
// others come in between, and the result is as of one moment all the same.

import { areEqualBytes } from "../../base/compare-bytes.ts";
import type { Database, Key } from "../database.ts";
import { Elements, OpenElements } from "../elements.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { type Computation, resultOf } from "../slices/computation.ts";
import { HeldElements } from "../slices/held-elements.ts";
import { type LongReply, type LongWork, runNow, type Steps } from "../slices/steps.ts";
import { type Call, wrongType } from "./command.ts";

/** One of the collections. */
export interface Source {
  /** One of KIND; 0: there is nothing. */
  readonly kind: number;
  readonly size: number;
  /** Opens it, until another one is opened or something is written. */
  open(): OpenElements;
}

/** What a command makes of its sources. */
export interface Combination<Result> {
  /**
   * `isStill` is to be called when other keys have been read, too: it throws where anything was
   * written since this began, which then begins anew.
   */
  compute(sources: readonly Source[], isStill: () => void): Computation<Result>;
  /** Replies the result. A command that writes it does so in the first step. */
  tell(result: Result, reply: LongReply): Steps | undefined;
  /** The key that it is written to; left out: none. */
  readonly target?: Uint8Array | undefined;
  /** Lets go of a result that is not told. */
  release?(result: Result): void;
}

/** Elements of all sources up to which the command is done at once. */
const FEW_ELEMENTS = 1000;
/** How often what is written is computed anew because others have changed the sources. */
const MAX_ROUNDS = 3;

/**
 * Runs a command on the collections at some arguments, which must be of one of these kinds, or
 * missing. Throws WRONGTYPE. `plan` comes behind that: it may read more arguments, and gets the
 * number of all elements.
 */
export function combine<Result>(
  call: Call,
  keys: readonly number[],
  kinds: readonly number[],
  plan: (size: number) => Combination<Result>,
): void {
  const { database, store } = call;
  const sources = keys.map((index) => {
    // It counts as an access.
    database.find(call.key(index));
    return sourceAt(store, database, call.key(index), kinds);
  });
  const size = sources.reduce((sum, source) => sum + source.size, 0);
  const combination = plan(size);
  if (size > FEW_ELEMENTS) {
    const names = keys.map((index) => call.args.bytes(index));
    call.goOn(new LongCombination({ store, database, keys: names, kinds }, combination));
    return;
  }
  const steps = combination.tell(resultOf(combination.compute(sources, NOTHING)), call.reply);
  if (steps !== undefined) runNow(steps);
}

/** What is at a key now, which stays in linear memory. */
function sourceAt(
  store: EmbeddedStore,
  database: Database,
  key: Key,
  kinds: readonly number[],
): Source {
  const { kind, size } = new Elements(store, database.index, key);
  if (kind !== 0 && !kinds.includes(kind)) throw wrongType();
  return { kind, size, open: () => new Elements(store, database.index, key) };
}

const NOTHING = () => {};

/** The kernel had to let go of what was held. */
class Lost extends Error {}
/** Others have written something. */
class Changed extends Error {}

/** Where the sources are. */
interface Places {
  readonly store: EmbeddedStore;
  readonly database: Database;
  readonly keys: readonly Uint8Array[];
  readonly kinds: readonly number[];
}

class LongCombination<Result> implements LongWork {
  readonly #places: Places;
  readonly #combination: Combination<Result>;

  constructor(places: Places, combination: Combination<Result>) {
    this.#places = places;
    this.#combination = combination;
  }

  *steps(reply: LongReply): Steps {
    const steps = this.#combination.tell(yield* this.#result(), reply);
    if (steps !== undefined) yield* steps;
  }

  *#result(): Computation<Result> {
    const { target } = this.#combination;
    const isOwnSource =
      target !== undefined && this.#places.keys.some((key) => areEqualBytes(key, target));
    for (let round = 1; round <= MAX_ROUNDS; round++) {
      const stamps = target === undefined ? "" : this.#stamps();
      const held: HeldElements[] = [];
      try {
        const sources = this.#hold(held);
        if (sources === undefined) break;
        const result = yield* this.#combination.compute(sources, this.#sameAsNow());
        if (target === undefined || this.#stamps() === stamps) return result;
        // Others write on and on: the result is that of the moment when this round began. Only what
        // would undo their writes may not be.
        if (round === MAX_ROUNDS && !isOwnSource) return result;
        this.#combination.release?.(result);
      } catch (error) {
        if (error instanceof Lost) break;
        if (!(error instanceof Changed)) throw error;
      } finally {
        for (const one of held) one.release();
      }
    }
    const sources = this.#places.keys.map((key) => this.#sourceAt(key));
    return resultOf(this.#combination.compute(sources, NOTHING));
  }

  /** What throws where anything has been written since now. */
  #sameAsNow(): () => void {
    const { store } = this.#places;
    const changes = store.counter("changes");
    return () => {
      if (store.counter("changes") !== changes) throw new Changed();
    };
  }

  /** Holds all sources, and notes them in `held`; undefined: one of them cannot be held. */
  #hold(held: HeldElements[]): Source[] | undefined {
    const { keys, store } = this.#places;
    const sources: Source[] = [];
    for (const key of keys) {
      const source = this.#sourceAt(key);
      if (source.size === 0) {
        sources.push(source);
        continue;
      }
      const { kind, size } = source.open();
      const one = HeldElements.hold(store);
      if (one === undefined) return undefined;
      held.push(one);
      const open = () => {
        if (!one.open()) throw new Lost();
        return new OpenElements(store, kind, size);
      };
      sources.push({ kind, size, open });
    }
    return sources;
  }

  /** What is at a key now. */
  #sourceAt(key: Uint8Array): Source {
    const { database, kinds, store } = this.#places;
    const { kind, size } = sourceAt(store, database, store.place(key), kinds);
    return { kind, size, open: () => new Elements(store, database.index, store.place(key)) };
  }

  /** Those of the last writes to the sources. */
  #stamps(): string {
    const { database, keys, store } = this.#places;
    const stamps = keys.map((key) => {
      const entry = database.peek(store.place(key));
      return entry === 0 ? "" : database.stamp(entry);
    });
    return stamps.join();
  }
}
