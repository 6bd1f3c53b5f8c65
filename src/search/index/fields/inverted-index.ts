// Maps terms to the documents that contain them. One inverted index holds the words of all TEXT
// fields, and each TAG field has its own. Here, a field is a position in `fields`.
//
// The key of a posting is document * fields.length + field. Postings have no positions. Instead,
// each document has the sequence of its terms, which serves both to match phrases and to find the
// postings when the document is removed.
//
//   sequence  for each value: varint 0 | varint field | one varint ID for each term
//
// An English stem follows from the term, whose entry caches it. In other languages it depends on the
// document and on the accents, so each ID in the sequence is followed by the ID of the stem, or by 0.

import type { Computation } from "../../../store/slices/computation.ts";
import type { ByteString } from "../../definition.ts";
import { stemOf } from "../../text/stems.ts";
import { OPERATION_UNITS, type Pace } from "../pace.ts";
import type { Arena } from "../storage/arena.ts";
import { Column } from "../storage/columns.ts";
import { PostingCursor, Postings } from "../storage/postings.ts";
import { type VarintReader, VarintWriter } from "../storage/varints.ts";
import { Dictionary, type Entry } from "./dictionary.ts";

const VALUE_MARK = 0;
const NO_STEM = 0;
/** The distance between two values of a field, so that a phrase does not match across them. */
const VALUE_GAP_POSITIONS = 100;

export interface InvertedField {
  readonly weight: number;
  readonly isStemmed: boolean;
}

/** The terms of one value. */
export interface Terms {
  readonly field: number;
  readonly scanner: { next(): ByteString | undefined; stem?(): ByteString | undefined };
  readonly stopWords?: ReadonlySet<ByteString>;
}

export class InvertedIndex {
  readonly fields: readonly InvertedField[];
  readonly terms: Dictionary;
  /** The postings of a stem are those of all the words that have the stem and differ from it. */
  readonly stems: Dictionary;
  readonly postings: Postings;
  readonly #arena: Arena;
  readonly #storesStems: boolean;
  readonly #sequences = new Column(Float64Array);
  #changes = 0;

  constructor(
    name: string,
    arena: Arena,
    fields: readonly InvertedField[] = [{ weight: 1, isStemmed: false }],
    storesStems = false,
  ) {
    this.fields = fields;
    this.terms = new Dictionary(`${name}:`);
    this.stems = new Dictionary(`${name}+`);
    this.postings = new Postings(arena);
    this.#arena = arena;
    this.#storesStems = storesStems;
  }

  /** The memory outside the arena. */
  get bytes(): number {
    return this.terms.bytes + this.stems.bytes + this.postings.bytes;
  }

  /**
   * Adds a document, and returns its number of terms, each multiplied by the weight of its field.
   * The values are in the order of their fields. Changes must not overlap.
   */
  *add(document: number, values: Iterable<Terms>, pace: Pace): Computation<number> {
    const sequence = new VarintWriter();
    let length = 0;
    for (const { field, scanner, stopWords } of values) {
      sequence.write(VALUE_MARK);
      sequence.write(field);
      for (let term = scanner.next(); term !== undefined; term = scanner.next()) {
        if (pace.isDue(OPERATION_UNITS + term.length)) yield;
        if (stopWords?.has(term)) continue;
        sequence.write(this.terms.findOrAdd(term).id);
        if (this.#storesStems) {
          const stem = (this.fields[field]!.isStemmed ? scanner.stem?.() : undefined) ?? term;
          sequence.write(stem === term ? NO_STEM : this.stems.findOrAdd(stem).id);
        }
        if (term !== "") length += this.fields[field]!.weight;
      }
    }
    if (sequence.length === 0) return 0;
    this.#sequences.set(document, this.#arena.store(sequence));
    yield* this.#changePostings(document, 1, pace);
    return length;
  }

  *remove(document: number, pace: Pace): Computation<void> {
    const address = this.#sequences.get(document);
    if (address === 0) return;
    yield* this.#changePostings(document, -1, pace);
    this.#arena.free(address);
    this.#sequences.set(document, 0);
  }

  cursor(entry: Entry): PostingCursor {
    return new PostingCursor(this.#arena, entry);
  }

  /** Returns the terms of a document in order, or undefined if it has no value. */
  sequence(document: number): Sequence | undefined {
    const address = this.#sequences.get(document);
    return address === 0 ? undefined : new Sequence(this.#arena.reader(address), this.#storesStems);
  }

  /** Returns the stem of the current term of a stemmed field, or null if it is its own stem. */
  stemAt({ id, stemId }: Sequence): Entry | null {
    if (!this.#storesStems) return this.#stemOf(this.terms.at(id));
    return stemId === NO_STEM ? null : this.stems.at(stemId);
  }

  /** Returns the size of a document's sequence, as a measure of the work to read it. */
  sequenceBytes(document: number): number {
    const address = this.#sequences.get(document);
    return address === 0 ? 0 : this.#arena.length(address);
  }

  /** Adds (1) or removes (-1) the postings for the sequence of a document, field by field. */
  *#changePostings(document: number, sign: 1 | -1, pace: Pace): Computation<void> {
    this.#changes++;
    const sequence = this.sequence(document)!;
    for (let hasTerm = sequence.next(); hasTerm;) {
      const { field } = sequence;
      const distinct: Entry[] = [];
      for (; hasTerm && sequence.field === field; hasTerm = sequence.next()) {
        const term = this.terms.at(sequence.id);
        const stem = this.fields[field]!.isStemmed ? this.stemAt(sequence) : null;
        if (term.occurrences++ === 0) distinct.push(term);
        if (stem !== null && stem.occurrences++ === 0) distinct.push(stem);
        if (pace.isDue(OPERATION_UNITS)) yield;
      }
      for (const entry of distinct) {
        this.#changePosting(entry, document * this.fields.length + field, sign);
        if (pace.isDue(OPERATION_UNITS)) yield;
      }
    }
  }

  #changePosting(entry: Entry, key: number, sign: 1 | -1): void {
    if (sign === 1) this.postings.add(entry, key, entry.occurrences);
    else this.postings.remove(entry, key);
    entry.occurrences = 0;
    if (entry.change !== this.#changes) entry.documents += sign;
    entry.change = this.#changes;
    if (entry.lastBlock === 0) (this.terms.has(entry) ? this.terms : this.stems).remove(entry);
  }

  #stemOf(word: Entry): Entry | null {
    // A word in a NOSTEM field can outlive the entry of its stem.
    if (word.stem === undefined || (word.stem?.lastBlock === 0 && !this.stems.has(word.stem))) {
      const stem = stemOf(word.text);
      word.stem = stem === word.text ? null : this.stems.findOrAdd(stem);
    }
    return word.stem;
  }
}

/** Reads the terms of a document. Positions continue from one field to the next. */
export class Sequence {
  /** The ID of the current term's entry. */
  id = 0;
  stemId = NO_STEM;
  field = -1;
  position = 0;
  readonly #input: VarintReader;
  readonly #hasStems: boolean;

  constructor(input: VarintReader, hasStems: boolean) {
    this.#hasStems = hasStems;
    this.#input = input;
  }

  /** Moves to the next term, or returns false at the end. */
  next(): boolean {
    while (this.#input.hasMore) {
      this.id = this.#input.read();
      if (this.id !== VALUE_MARK) {
        if (this.#hasStems) this.stemId = this.#input.read();
        this.position++;
        return true;
      }
      const field = this.#input.read();
      if (field === this.field) this.position += VALUE_GAP_POSITIONS - 1;
      this.field = field;
    }
    return false;
  }
}
