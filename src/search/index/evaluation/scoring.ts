// The scoring functions, as the documentation of RediSearch defines them. The score of a document
// is the sum of the scores of its matching terms, multiplied by its own score.

import type { ByteString } from "../../definition.ts";
import type { Entry } from "../fields/dictionary.ts";
import type { Scorer, TextStatistics } from "../view.ts";
import type { QueryContext } from "./context.ts";
import type { Plan, PlannedTerm } from "./plan.ts";
import { Proximity } from "./proximity.ts";

/** The parameters of Okapi BM25. RediSearch's scores show that its k1 has single precision. */
const K1 = Math.fround(1.2);
const B = 0.75;
const LEGACY_B = 0.5;

/** Identifies a term in TextStatistics. */
export const statisticsName = ({ dictionary, entry }: PlannedTerm): ByteString =>
  dictionary.name + entry.text;

/** Scores the documents of one query. */
export class Scoring {
  readonly scorer: Scorer;
  readonly #context: QueryContext;
  readonly #documents: number;
  readonly #averageLength: number;
  readonly #frequencies: ReadonlyMap<ByteString, number>;
  #synonymCounts: Map<readonly ByteString[], number> | undefined;
  /** Set for the scorers that prefer documents in which the words are close together. */
  readonly #proximity: Proximity | undefined;

  constructor(context: QueryContext, plan: Plan, scorer: Scorer, statistics: TextStatistics) {
    this.scorer = scorer;
    this.#context = context;
    this.#documents = Math.max(1, statistics.documents);
    this.#averageLength = statistics.totalLength / this.#documents;
    this.#frequencies = new Map(statistics.frequencies);
    const usesDistance = scorer === "BM25" || scorer === "TFIDF" || scorer === "TFIDF.DOCNORM";
    if (usesDistance && (plan.kind === "and" || plan.kind === "or")) {
      this.#proximity = new Proximity(context.fields.text, plan.children);
    }
  }

  /** True if finish() reads all words of the document. */
  get readsWords(): boolean {
    return this.#proximity !== undefined || this.scorer === "TFIDF";
  }

  /** Returns the inverse document frequency (IDF) of a term. */
  rarity(term: PlannedTerm): number {
    // A term that was first written after the statistics were collected is missing from them.
    const count = this.#documentsWith(term) || 1;
    if (this.scorer === "DISMAX") return 1;
    if (this.scorer !== "BM25STD") return Math.floor(Math.log2(1 + this.#documents / count));
    return Math.log(1 + (this.#documents - count + 0.5) / (count + 0.5));
  }

  /** Returns the factor for a term's weighted number of occurrences in a document. */
  relevance(document: number, frequency: number): number {
    const average = this.#averageLength;
    if (this.scorer === "BM25STD") {
      const relative = average === 0 ? 1 : this.#context.documents.lengths.get(document) / average;
      return (frequency * (K1 + 1)) / (frequency + K1 * (1 - B + B * relative));
    }
    if (this.scorer !== "BM25") return frequency;
    return frequency / (frequency + K1 * (1 - LEGACY_B + LEGACY_B * average));
  }

  /** Returns the score of a document, given the sum over its terms. */
  finish(document: number, sum: number): number {
    const { scores, lengths } = this.#context.documents;
    if (this.scorer === "DOCSCORE") return scores.get(document);
    // Extreme weights can overflow into NaN, which cannot be sorted.
    if (this.scorer === "DISMAX") return sum || 0;
    let divisor = this.#proximity?.distance(document) ?? 1;
    if (this.scorer === "TFIDF") divisor *= this.#highestFrequency(document);
    if (this.scorer === "TFIDF.DOCNORM") divisor *= Math.max(1, lengths.get(document));
    return (sum * scores.get(document)) / divisor || 0;
  }

  #documentsWith(term: PlannedTerm): number {
    const { dictionary, synonyms } = term;
    if (synonyms === undefined) return this.#frequencies.get(statisticsName(term)) ?? 0;
    const counts = (this.#synonymCounts ??= new Map());
    if (!counts.has(synonyms)) {
      let sum = 0;
      for (const word of synonyms) sum += this.#frequencies.get(dictionary.name + word) ?? 0;
      counts.set(synonyms, Math.min(sum, this.#documents));
    }
    return counts.get(synonyms);
  }

  /** Returns the weighted number of occurrences of a document's most frequent word. */
  #highestFrequency(document: number): number {
    const { text } = this.#context.fields;
    const frequencies = new Map<Entry["id"], number>();
    let highest = 1;
    for (const sequence = text.sequence(document); sequence?.next();) {
      const frequency = (frequencies.get(sequence.id) ?? 0) + text.fields[sequence.field]!.weight;
      frequencies.set(sequence.id, frequency);
      highest = Math.max(highest, frequency);
    }
    return highest;
  }
}
