// Collects the maximum of each register across several HyperLogLogs, for PFCOUNT and PFMERGE.

import { sortInPlace } from "../../store/slices/computation.ts";
import { estimate } from "./estimate.ts";
import { REGISTERS } from "./format.ts";
import { countOf, noCounts, type Sketch } from "./sketch.ts";

/** Up to this total size of the sketches, a map is faster than an array of all registers. */
const FEW_BYTES = 256;

export class Union {
  /** The registers that are not 0, by index, until `#all` exists. */
  readonly #few = new Map<number, number>();
  #all: Uint8Array | undefined;
  #bytes = 0;
  #hasDense = false;

  /** Throws if the sketch is corrupt. */
  add(sketch: Sketch): void {
    const few = this.#few;
    this.#hasDense ||= sketch.isDense;
    this.#bytes += sketch.bytes.length;
    if (this.#bytes <= FEW_BYTES) {
      sketch.forEachRun((value, index, length) => {
        if (value === 0) return;
        for (let i = index; i < index + length; i++) few.set(i, Math.max(few.get(i) ?? 0, value));
      });
      return;
    }
    if (this.#all === undefined) {
      this.#all = new Uint8Array(REGISTERS);
      for (const [index, value] of few) this.#all[index] = value;
    }
    sketch.mergeInto(this.#all);
  }

  /** Estimates the number of distinct elements. */
  count(): number {
    if (this.#all !== undefined) return countOf(this.#all);
    const counts = noCounts();
    counts[0] = REGISTERS - this.#few.size;
    for (const value of this.#few.values()) counts[value]!++;
    return estimate(counts);
  }

  /** Raises the registers of a sketch in ascending order, which determines its sparse encoding. */
  mergeInto(sketch: Sketch): void {
    if (this.#hasDense) sketch.makeDense();
    if (this.#all !== undefined) {
      sketch.raiseAll(this.#all);
      return;
    }
    for (const index of sortInPlace([...this.#few.keys()], (a, b) => a - b)) {
      sketch.raise(index, this.#few.get(index)!);
    }
  }
}
