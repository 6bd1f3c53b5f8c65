// Notices that clients send the same short input, without parsing it. A collision of hashes only
// makes an input count as repeated too early or too late.

import { fnv1a } from "../../base/fnv1a.ts";

/** A power of two. A repetition is missed after about this many other inputs. */
const SLOTS = 256;

export class InputRepeats {
  readonly #hashes = new Int32Array(SLOTS);
  readonly #counts = new Uint32Array(SLOTS);

  /** Records an input, and returns how often it has been recorded before. */
  add(input: Uint8Array): number {
    const hash = fnv1a(input);
    const slot = hash & (SLOTS - 1);
    const count = this.#hashes[slot] === hash ? this.#counts[slot]! : 0;
    this.#hashes[slot] = hash;
    this.#counts[slot] = count + 1;
    return count;
  }

  clear(): void {
    this.#counts.fill(0);
  }
}
