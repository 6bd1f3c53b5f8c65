// Reads the posting list of one term for a query.

import type { Computation } from "../../../store/slices/computation.ts";
import type { Entry } from "../fields/dictionary.ts";
import type { InvertedIndex } from "../fields/inverted-index.ts";
import { OPERATION_UNITS } from "../pace.ts";
import { VISIBILITY_UNITS } from "../snapshot.ts";
import { firstNotBefore } from "../storage/binary-search.ts";
import { END, type PostingCursor } from "../storage/postings.ts";
import type { Accumulator } from "./accumulator.ts";
import type { QueryContext } from "./context.ts";
import type { PlannedTerm, TermsPlan } from "./plan.ts";
import type { Scoring } from "./scoring.ts";

/** Where the matches of a plan go. */
export interface Target {
  /** Only these documents can match. By default, all documents of the snapshot can. */
  readonly candidates: Uint32Array | undefined;
  readonly scoring: Scoring | undefined;
  readonly matches: Accumulator;
}

/** Counts the documents of the snapshot that have a term. Counting may stop at `enough`. */
export function* countDocuments(
  { snapshot, pace }: QueryContext,
  index: InvertedIndex,
  entry: Entry,
  enough = Number.POSITIVE_INFINITY,
): Computation<number> {
  if (pace.isDue(OPERATION_UNITS)) yield;
  if (snapshot.isWhole) return entry.documents;
  const cursor = index.cursor(entry);
  let count = 0;
  while (cursor.key !== END && count < enough) {
    const document = Math.floor(cursor.key / index.fields.length);
    if (snapshot.has(document)) count++;
    cursor.skipTo((document + 1) * index.fields.length);
    if (pace.isDue(VISIBILITY_UNITS)) {
      yield;
      cursor.restart(cursor.key);
    }
  }
  return count;
}

/** Adds the documents that have a term to a target. */
export class TermScan {
  readonly #context: QueryContext;
  readonly #plan: TermsPlan;
  readonly #target: Target;
  readonly #cursor: PostingCursor;
  readonly #factor: number;
  /** Each occurrence of a word counts, but a repeated tag counts once. */
  readonly #countsOccurrences: boolean;
  #nextCandidate = 0;
  #isPaused = false;

  constructor(context: QueryContext, plan: TermsPlan, term: PlannedTerm, target: Target) {
    this.#context = context;
    this.#plan = plan;
    this.#target = target;
    this.#cursor = plan.index.cursor(term.entry);
    this.#factor = plan.weight * (target.scoring?.rarity(term) ?? 0);
    this.#countsOccurrences =
      plan.index === context.fields.text && !context.definition.noFrequencies;
  }

  /** Continues the scan. Returns true if it has paused, so that the caller can yield. */
  step(): boolean {
    const { candidates } = this.#target;
    if (this.#isPaused) this.#cursor.restart(this.#cursor.key);
    this.#isPaused = candidates === undefined ? this.#scanAll() : this.#intersect(candidates);
    return this.#isPaused;
  }

  #scanAll(): boolean {
    const { snapshot, pace } = this.#context;
    const { isWhole } = snapshot;
    const cursor = this.#cursor;
    const width = this.#plan.index.fields.length;
    while (cursor.key !== END) {
      const document = Math.floor(cursor.key / width);
      if (isWhole || snapshot.has(document)) this.#read(document);
      else cursor.next();
      if (pace.isDue(VISIBILITY_UNITS)) return true;
    }
    return false;
  }

  /** Lets the postings and the candidates skip ahead in turn, so the shorter list sets the cost. */
  #intersect(candidates: Uint32Array): boolean {
    const cursor = this.#cursor;
    const width = this.#plan.index.fields.length;
    while (cursor.key !== END && this.#nextCandidate < candidates.length) {
      const document = Math.floor(cursor.key / width);
      const candidate = candidates[this.#nextCandidate]!;
      if (document < candidate) cursor.skipTo(candidate * width);
      else if (document > candidate) this.#skipCandidates(candidates, document);
      else {
        this.#read(document);
        this.#nextCandidate++;
      }
      if (this.#context.pace.isDue(OPERATION_UNITS / 4)) return true;
    }
    return false;
  }

  /** Moves to the first candidate that is not before a document, by exponential search. */
  #skipCandidates(candidates: Uint32Array, document: number): void {
    let from = this.#nextCandidate + 1;
    let to = from;
    for (let step = 1; to < candidates.length && candidates[to]! < document; step *= 2) {
      from = to + 1;
      to = Math.min(to + step, candidates.length);
    }
    this.#nextCandidate = firstNotBefore(from, to, (i) => candidates[i]! < document);
  }

  /** Reads the postings of one document. Occurrences in all fields count for its score. */
  #read(document: number): void {
    const cursor = this.#cursor;
    const { index, fields: searched } = this.#plan;
    const firstKey = document * index.fields.length;
    let isMatch = searched === undefined;
    let frequency = 0;
    for (; cursor.key < firstKey + index.fields.length; cursor.next()) {
      const field = cursor.key - firstKey;
      isMatch ||= searched![field]!;
      frequency += cursor.count * index.fields[field]!.weight;
    }
    if (!isMatch) return;
    const { matches, scoring } = this.#target;
    const relevance = scoring?.relevance(document, this.#countsOccurrences ? frequency : 1);
    matches.add(document, relevance === undefined ? 0 : this.#factor * relevance);
  }
}
