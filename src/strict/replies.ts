/** The replies to the units of one batch, one behind the other in memory that is used again, until all of it is done. */
import { GrowingBytes } from "../base/growing-bytes.ts";
import type { KeyWish } from "../store/waits/key-wish.ts";
import type { StrictError } from "./error.ts";

/** Who wants a unit done. It is told once of what came of it. */
export interface Asker {
  /** Whether the unit changes anything. */
  readonly writes: boolean;
  /** `replies`: there until this returns. `wish`: what the unit would wait for, since it has found nothing. */
  answer(replies: Uint8Array, wish: KeyWish | undefined): void;
  fail(error: StrictError): void;
}

const FIRST_BYTES = 64 * 1024;
/** Memory that is kept for the next batch. */
const MOST_KEPT_BYTES = 4 * 1024 * 1024;

export class Replies {
  #kept = new GrowingBytes(FIRST_BYTES);
  /** Where those of each unit end, and what it would wait for. */
  #ends: number[] = [];
  #wishes: (KeyWish | undefined)[] = [];
  /** What the replies of some units wait for, by their places. */
  readonly #held = new Map<number, Promise<unknown>>();

  /** Takes bytes of the unit that runs, which are only there until this returns. */
  readonly take = (bytes: Uint8Array): void => this.#kept.add(bytes);

  /** A unit is done. `held`: its replies leave when that has resolved. */
  end(wish: KeyWish | undefined, held?: Promise<unknown>): void {
    if (held !== undefined) this.#held.set(this.#ends.length, held);
    this.#ends.push(this.#kept.length);
    this.#wishes.push(wish);
  }

  /** All bytes, there until the next clear(). */
  get all(): Uint8Array {
    return this.#kept.taken;
  }

  /** Tells who wanted the units, one after the other. */
  tell(askers: readonly Asker[]): void {
    let from = 0;
    for (let index = 0; index < askers.length; index++) {
      const end = this.#ends[index]!;
      const asker = askers[index]!;
      const replies = this.#kept.bytes.subarray(from, end);
      const held = this.#held.size === 0 ? undefined : this.#held.get(index);
      if (held === undefined) asker.answer(replies, this.#wishes[index]);
      else held.then(asker.answer.bind(asker, replies.slice(), this.#wishes[index]));
      from = end;
    }
  }

  clear(): void {
    this.#kept.length = 0;
    if (this.#ends.length !== 0) {
      this.#ends = [];
      this.#wishes = [];
      if (this.#held.size !== 0) this.#held.clear();
    }
    if (this.#kept.bytes.length > MOST_KEPT_BYTES) this.#kept = new GrowingBytes(FIRST_BYTES);
  }
}
