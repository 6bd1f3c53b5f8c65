// Edits the runs of a sparse HyperLogLog (see format.ts). The edits match those of Redis, so that
// the same elements produce the same string.

import { HYPERLOGLOG } from "../../base/layouts/limits.ts";
import { corrupted } from "./format.ts";

export interface Run {
  readonly value: number;
  /** The number of registers in the run. */
  readonly length: number;
  /** The encoded size of the run. */
  readonly bytes: 1 | 2;
}

const MOST_SHORT_ZEROS = 64;
const MOST_VALUES = 4;

export function readRun(bytes: Uint8Array, at: number): Run {
  const first = bytes[at]!;
  const value = first >= HYPERLOGLOG.values ? ((first >>> 2) & 0x1f) + 1 : 0;
  return { value, length: runLength(bytes, at), bytes: runBytes(first) };
}

const runBytes = (first: number): 1 | 2 =>
  (first & (HYPERLOGLOG.values | HYPERLOGLOG.longZeros)) === HYPERLOGLOG.longZeros ? 2 : 1;

function runLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  if (first >= HYPERLOGLOG.values) return (first & 3) + 1;
  if (first < HYPERLOGLOG.longZeros) return first + 1;
  return (((first & 0x3f) << 8) | (bytes[at + 1] ?? 0)) + 1;
}

/** Appends the bytes of a run. An empty run has none. */
function addRun(bytes: number[], value: number, length: number): void {
  if (length === 0) return;
  if (value !== 0) bytes.push(HYPERLOGLOG.values | ((value - 1) << 2) | (length - 1));
  else if (length <= MOST_SHORT_ZEROS) bytes.push(length - 1);
  else bytes.push(HYPERLOGLOG.longZeros | ((length - 1) >>> 8), (length - 1) & 0xff);
}

/** Edits the runs of one sketch. A series of edits in ascending order reads each run only once. */
export class RunEditor {
  /** Holds the edited sketch, followed by free space. */
  #buffer: ArrayBuffer | undefined;
  /** The offset of the run at which the next search begins, and the index of its first register. */
  #at: number = HYPERLOGLOG.headerBytes;
  #first = 0;
  /** The offsets of the runs before that run. */
  readonly #passed: number[] = [];

  /**
   * Returns the sketch with a register set to `value`. Returns undefined if the register is already
   * at least that high, and "too long" if the change requires the dense encoding. The first edit
   * copies the sketch. Later calls must pass the previous result, which they overwrite.
   */
  set(
    sketch: Uint8Array,
    index: number,
    value: number,
    mostBytes: number,
  ): Uint8Array | "too long" | undefined {
    if (value > HYPERLOGLOG.highestValue) return "too long";
    this.#seek(sketch, index);
    const at = this.#at;
    const run = readRun(sketch, at);
    if (run.value >= value) return undefined;
    const changed: number[] = [];
    addRun(changed, run.value, index - this.#first);
    addRun(changed, value, 1);
    addRun(changed, run.value, this.#first + run.length - index - 1);
    const more = changed.length - run.bytes;
    if (more > 0 && sketch.length + more > mostBytes) return "too long";
    // The previous run may be joined with the new runs.
    if (this.#first !== 0) this.#stepBack(sketch);
    const result = this.#writable(sketch, sketch.length + Math.max(0, more));
    result.copyWithin(at + changed.length, at + run.bytes, sketch.length);
    for (let i = 0; i < changed.length; i++) result[at + i] = changed[i]!;
    return joined(result, this.#at, sketch.length + more);
  }

  /** Moves to the run that has a register. */
  #seek(sketch: Uint8Array, index: number): void {
    while (index < this.#first) this.#stepBack(sketch);
    while (this.#at < sketch.length) {
      const next = this.#first + runLength(sketch, this.#at);
      if (index < next) return;
      this.#passed.push(this.#at);
      this.#at += runBytes(sketch[this.#at]!);
      this.#first = next;
    }
    throw corrupted();
  }

  #stepBack(sketch: Uint8Array): void {
    this.#at = this.#passed.pop()!;
    this.#first -= runLength(sketch, this.#at);
  }

  /** Returns `length` bytes of the editor's buffer, which begin with the sketch. */
  #writable(sketch: Uint8Array, length: number): Uint8Array {
    if (this.#buffer === undefined || length > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(2 * length);
      new Uint8Array(this.#buffer).set(sketch);
    }
    return new Uint8Array(this.#buffer, 0, length);
  }
}

/** Joins adjacent runs with the same value, starting at offset `from`. The runs stop at `end`. */
function joined(sketch: Uint8Array, from: number, end: number): Uint8Array {
  let length = end;
  let at = from;
  for (let left = HYPERLOGLOG.joinedRuns; left > 0 && at < length; left--) {
    const run = readRun(sketch, at);
    const next = at + 1 < length ? readRun(sketch, at + 1) : undefined;
    const isSame = run.value !== 0 && next?.value === run.value;
    if (!isSame || run.length + next.length > MOST_VALUES) {
      at += run.bytes;
      continue;
    }
    // The lowest bits of a run of values hold its length.
    sketch[at + 1]! += run.length;
    sketch.copyWithin(at, at + 1, length);
    length--;
  }
  return length === sketch.length ? sketch : sketch.subarray(0, length);
}
