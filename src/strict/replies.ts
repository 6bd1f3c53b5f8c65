/** The replies to the units of one batch, one behind the other in memory that is used again, until all of it is done. */
import { GrowingBytes } from "../base/growing-bytes.ts";
import type { WaitRequest } from "../store/waits/wait-request.ts";
import type { StrictError } from "./error.ts";

/** Who wants a unit done. It is told once of what came of it. */
export interface Asker {
  /** Whether the unit changes anything. */
  readonly writes: boolean;
  /** `replies`: there until this returns. `wish`: what the unit would wait for, since it has found nothing. */
  answer(replies: Uint8Array, waitRequest: WaitRequest | undefined): void;
  fail(error: StrictError): void;
}

const FIRST_BYTES = 64 * 1024;
/** Memory that is kept for the next batch. */
const MOST_KEPT_BYTES = 4 * 1024 * 1024;

export class Replies {
  #kept = new GrowingBytes(FIRST_BYTES);
  /** Where those of each unit end. */
  #ends: number[] = [];
  /** By the places of some units: what it would wait for, and what its replies do. */
  readonly #waits = new Map<
    number,
    { readonly waitRequest: WaitRequest | undefined; readonly held: Promise<unknown> | undefined }
  >();

  /** Takes bytes of the unit that runs, which are only there until this returns. */
  readonly take = (bytes: Uint8Array): void => this.#kept.add(bytes);

  /** A unit is done. `held`: its replies leave when that has resolved. `ends`: it stands for several, whose replies end there in its own. */
  end(
    waitRequest: WaitRequest | undefined,
    held?: Promise<unknown>,
    ends?: readonly number[],
  ): void {
    const all = this.#ends;
    const first = all.length;
    const from = first === 0 ? 0 : all[first - 1]!;
    if (ends === undefined) all.push(this.#kept.length);
    else for (const end of ends) all.push(from + end);
    if (waitRequest === undefined && held === undefined) return;
    for (let index = first; index < all.length; index++)
      this.#waits.set(index, { waitRequest, held });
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
      const waits = this.#waits.size === 0 ? undefined : this.#waits.get(index);
      if (waits?.held === undefined) asker.answer(replies, waits?.waitRequest);
      else waits.held.then(asker.answer.bind(asker, replies.slice(), waits.waitRequest));
      from = end;
    }
  }

  clear(): void {
    this.#kept.length = 0;
    if (this.#ends.length !== 0) {
      this.#ends = [];
      if (this.#waits.size !== 0) this.#waits.clear();
    }
    if (this.#kept.bytes.length > MOST_KEPT_BYTES) this.#kept = new GrowingBytes(FIRST_BYTES);
  }
}
