// Commands that look through very long strings, or very many (BITCOUNT, BITOP, PFCOUNT …), while
// others come in between. Nobody holds a string as it is: where one of them is written meanwhile,
// the command begins anew, and after a few times it goes on without the others.

import { type Computation, resultOf } from "../slices/computation.ts";
import { type LongReply, type LongWork, runNow, type Steps } from "../slices/steps.ts";
import type { Call } from "./command.ts";

/** The keys of a command, by the numbers of their arguments, also when these are gone. */
export type CommandKeys = Pick<Call, "store" | "database" | "key">;

export interface Look<Result> {
  /** Where it yields, strings may lie elsewhere afterwards. */
  compute(keys: CommandKeys): Computation<Result>;
  /** Replies the result. What is to be written is written in the first step. */
  tell(result: Result, reply: LongReply, keys: CommandKeys): Steps | undefined;
  /** Lets go of a result that is not told. */
  release?(result: Result): void;
}

const MAX_ROUNDS = 3;

/** Looks through the strings at some arguments: in one go, or, where `isLong`, in steps. */
export function lookThrough<Result>(
  call: Call,
  keys: readonly number[],
  isLong: boolean,
  look: Look<Result>,
): void {
  const { args, database, reply, store } = call;
  // Members of a ring answer each other in one go.
  if (!isLong || store.hasRingKernel) {
    const steps = look.tell(resultOf(look.compute(call)), reply, call);
    if (steps !== undefined) runNow(steps);
    return;
  }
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
        // What lies there now may be something else.
        if (this.#stamps() === stamps) throw error;
      }
    }
    return resultOf(this.#look.compute(this.#keys));
  }

  /** Those of the last writes to the keys. */
  #stamps(): string {
    const { database, key } = this.#keys;
    const stamps = this.#indexes.map((index) => {
      const entry = database.peek(key(index));
      return entry === 0 ? "" : database.stamp(entry);
    });
    return stamps.join();
  }
}
