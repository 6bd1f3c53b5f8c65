// Collects documents and their scores in any order, and returns them sorted by number.

import type { Computation } from "../../../store/slices/computation.ts";
import type { Pace } from "../pace.ts";

/** The number of idle accumulators that an index keeps. */
const MAX_IDLE = 3;
/** One bit of the summary stands for 32 documents, so one word stands for this many. */
const GROUP_DOCUMENTS = 1024;
/** The spare capacity of a new accumulator, so that it stays usable while the index grows. */
const GROWTH_FACTOR = 1.25;

/** Documents in ascending order, with their scores if these were requested. */
export interface Selection {
  readonly documents: Uint32Array;
  readonly scores: Float64Array | undefined;
}

/** A bitmap with a summary of its nonzero words, so that a small result is read quickly. */
export class Accumulator {
  readonly capacity: number;
  /** A document that is added again keeps the higher score, instead of the sum. */
  keepsBest = false;
  readonly #bits: Int32Array;
  readonly #summary: Int32Array;
  #scores: Float64Array | undefined;
  #size = 0;

  constructor(capacity: number) {
    this.#summary = new Int32Array(Math.ceil(capacity / GROUP_DOCUMENTS));
    this.#bits = new Int32Array(this.#summary.length * 32);
    this.capacity = this.#summary.length * GROUP_DOCUMENTS;
  }

  add(document: number, score: number): void {
    const word = document >>> 5;
    const bits = this.#bits[word]!;
    this.#size += ~(bits >>> document) & 1;
    this.#bits[word] = bits | (1 << document);
    if (bits === 0) this.#summary[word >>> 5]! |= 1 << word;
    if (score === 0) return;
    const scores = (this.#scores ??= new Float64Array(this.capacity));
    const old = scores[document]!;
    scores[document] = this.keepsBest ? Math.max(old, score) : old + score;
  }

  /** Returns the documents, and leaves the accumulator empty. */
  *drain(isScored: boolean, pace: Pace): Computation<Selection> {
    const documents = new Uint32Array(this.#size);
    const selection = { documents, scores: isScored ? new Float64Array(this.#size) : undefined };
    for (let group = 0, at = 0; at < documents.length; group++) {
      const start = at;
      at = this.#drainGroup(group, selection, at);
      if (pace.isDue(1 + at - start)) yield;
    }
    this.#size = 0;
    return selection;
  }

  /** Moves the documents of one summary word to the offset `start`, and returns their end. */
  #drainGroup(group: number, { documents, scores }: Selection, start: number): number {
    let at = start;
    for (let words = this.#summary[group]!; words !== 0; words &= words - 1) {
      const word = group * 32 + lowestBit(words);
      for (let bits = this.#bits[word]!; bits !== 0; bits &= bits - 1) {
        documents[at++] = word * 32 + lowestBit(bits);
      }
      this.#bits[word] = 0;
    }
    this.#summary[group] = 0;
    if (scores === undefined || this.#scores === undefined) return at;
    for (let i = start; i < at; i++) {
      scores[i] = this.#scores[documents[i]!]!;
      this.#scores[documents[i]!] = 0;
    }
    return at;
  }
}

/** Reuses accumulators, because allocating one takes time in proportion to the whole index. */
export class Accumulators {
  readonly #idle: Accumulator[] = [];

  /** Returns an empty accumulator for the documents below `end`. */
  take(end: number): Accumulator {
    const idle = this.#idle.pop();
    return idle !== undefined && idle.capacity >= end ? idle : new Accumulator(end * GROWTH_FACTOR);
  }

  /** Takes back a drained accumulator. An aborted query simply drops its accumulators. */
  release(accumulator: Accumulator): void {
    if (this.#idle.length < MAX_IDLE) this.#idle.push(accumulator);
  }
}

const lowestBit = (bits: number): number => 31 - Math.clz32(bits & -bits);
