// Collects the replies to a pipeline that runs in several steps, so that they take one socket write.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import type { Runtime, Timer } from "../../base/runtime.ts";

/** The most output that is held. Copying more would cost as much as another write. */
const MAX_HELD_BYTES = 8 * 1024;
/** The longest time that output is held while a later command waits, in ms. */
const MAX_HOLD_MS = 5;

export class HeldOutput {
  readonly #runtime: Pick<Runtime, "after">;
  readonly #write: (bytes: Uint8Array) => void;
  readonly #held = new GrowingBytes(256, MAX_HELD_BYTES);
  #isHolding = false;
  #outlastsWaits = false;
  #timer: Timer | undefined;

  constructor(runtime: Pick<Runtime, "after">, write: (bytes: Uint8Array) => void) {
    this.#runtime = runtime;
    this.#write = write;
  }

  get bytes(): number {
    return this.#held.length;
  }

  /** Starts holding output until the input has run, or without `outlastsWaits` until a command waits. */
  begin(outlastsWaits: boolean): void {
    this.#isHolding = true;
    this.#outlastsWaits ||= outlastsWaits;
  }

  /** Holds a copy of `bytes`, or sends all output. `limitBytes` is the client's output limit. */
  write(bytes: Uint8Array, limitBytes: number): void {
    if (this.#isHolding && this.bytes + bytes.length <= Math.min(MAX_HELD_BYTES, limitBytes)) {
      this.#held.add(bytes);
      return;
    }
    this.flush();
    this.#write(bytes);
  }

  /** Call it when no further command can run now. */
  endStep(isWaiting: boolean): void {
    if (!isWaiting || !this.#outlastsWaits) this.flush();
    else this.#timer ??= this.#runtime.after(MAX_HOLD_MS, () => this.flush());
  }

  /** Sends the held output, and stops holding. */
  flush(): void {
    if (!this.#isHolding) return;
    this.#isHolding = this.#outlastsWaits = false;
    this.#timer?.cancel();
    this.#timer = undefined;
    const { taken } = this.#held;
    this.#held.length = 0;
    if (taken.length !== 0) this.#write(taken);
  }
}
