// Runs commands that read very long strings, or very many strings (BITCOUNT, BITOP, PFCOUNT …), in
// steps between other commands. Strings have no snapshots: if a string is written in the meantime,
// the command restarts, and after a few attempts it runs without yielding.

import type { Call } from "../store/command.ts";
import { type Computation, resultOf } from "../store/slices/computation.ts";
import { type LongReply, type LongWork, runNow, type Steps } from "../store/slices/steps.ts";

/**
 * Gives access to a command's keys by argument index, even after the arguments have been released.
 */
export type CommandKeys = Pick<Call, "store" | "database" | "key">;

export interface Look<Result> {
  /** Computes the result. Strings may move in memory whenever it yields. */
  compute(keys: CommandKeys): Computation<Result>;
  /** Replies with the result. Any writes must happen in the first step. */
  tell(result: Result, reply: LongReply, keys: CommandKeys): Steps | undefined;
  /** Releases a result that is discarded. */
  release?(result: Result): void;
}

const MAX_ROUNDS = 3;

/**
 * Runs `look` on the keys at the given argument indexes: in steps if `isLong`, otherwise
 * immediately.
 */
export function lookThrough<Result>(
  call: Call,
  keys: readonly number[],
  isLong: boolean,
  look: Look<Result>,
): void {
  const { args, database, reply, store } = call;
  // Ring members answer each other's requests in a single step.
  if (!isLong || store.hasRingKernel) {
    const steps = look.tell(resultOf(look.compute(call)), reply, call);
    if (steps !== undefined) runNow(steps);
    return;
  }
  // Count the keyspace hits and misses, which the steps do not.
  for (const index of keys) database.peek(call.key(index));
  const names = new Map(keys.map((index) => [index, args.bytes(index)]));
  const kept = { store, database, key: (index: number) => store.place(names.get(index)!) };
  call.goOn(new LongLook(kept, keys, look));
}

class LongLook<Result> implements LongWork {
  readonly #keys: CommandKeys;
  readonly #indexes: readonly number[];
  readonly #look: Look<Result>;

  constructor(keys: CommandKeys, indexes: readonly number[], look: Look<Result>) {
    this.#keys = keys;
    this.#indexes = indexes;
    this.#look = look;
  }

  *steps(reply: LongReply): Steps {
    const steps = this.#look.tell(yield* this.#result(), reply, this.#keys);
    if (steps !== undefined) yield* steps;
  }

  *#result(): Computation<Result> {
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const stamps = this.#stamps();
      try {
        const result = yield* this.#look.compute(this.#keys);
        if (this.#stamps() === stamps) return result;
        this.#look.release?.(result);
      } catch (error) {
        // Ignore the error if a key has changed, because it may now hold a different value.
        if (this.#stamps() === stamps) throw error;
      }
    }
    return resultOf(this.#look.compute(this.#keys));
  }

  /** Returns the stamps of the last writes to the keys. */
  #stamps(): string {
    const { database, key } = this.#keys;
    const stamps = this.#indexes.map((index) => {
      const entry = database.peek(key(index));
      return entry === 0 ? "" : database.stamp(entry);
    });
    return stamps.join();
  }
}
