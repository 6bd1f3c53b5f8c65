// Turns a query into a plan: looks up its terms, expands its patterns, and estimates how many
// documents each part matches.

import { cellsOver } from "../../../commands/geo/area.ts";
import { UNITS } from "../../../commands/geo/coordinates.ts";
import { distance } from "../../../commands/geo/distance.ts";
import { placeOf, scoresOf } from "../../../commands/geo/grid.ts";
import { CommandError } from "../../../store/command.ts";
import type { Computation } from "../../../store/slices/computation.ts";
import type { TagField } from "../../definition.ts";
import { excerpt } from "../../errors.ts";
import type {
  AndNode,
  GeoNode,
  NumericNode,
  QueryNode,
  Term,
  TextNode,
  VectorRangeNode,
} from "../../query/tree.ts";
import type { Relation } from "../../shapes/relations.ts";
import { parseShape, type Shape } from "../../shapes/shape.ts";
import type { ShapeIndex } from "../../shapes/shape-index.ts";
import { compilePattern } from "../../text/patterns.ts";
import { foldCase } from "../../text/unicode.ts";
import type { Dictionary, Entry } from "../fields/dictionary.ts";
import type { InvertedIndex } from "../fields/inverted-index.ts";
import type { NumberFilter, NumberIndex } from "../fields/number-index.ts";
import { OPERATION_UNITS } from "../pace.ts";
import type { QueryContext } from "./context.ts";

/**
 * The maximum number of words and tags that the patterns of one query may match. Beyond it the
 * query fails, because a truncated expansion would silently omit documents.
 */
export const MAX_EXPANSIONS = 100_000;

export type Plan = { readonly estimate: number } & (
  | { readonly kind: "all"; readonly weight: number }
  | TermsPlan
  | AndPlan
  | { readonly kind: "or"; readonly children: readonly Plan[] }
  | { readonly kind: "not" | "optional"; readonly child: Plan }
  | NumbersPlan
  | ShapePlan
  | { readonly kind: "vectorRange"; readonly node: VectorRangeNode }
);

/** Matches the documents that have any of some words, stems or tags. */
export interface TermsPlan {
  readonly kind: "terms";
  readonly index: InvertedIndex;
  readonly terms: readonly PlannedTerm[];
  /** For each field of the inverted index, whether it is searched. By default, all are. */
  readonly fields: readonly boolean[] | undefined;
  /** The terms are the expansions of a pattern. Only the best one counts for the score. */
  readonly isPattern: boolean;
  /** The product of the weights of the query node and its ancestors. */
  readonly weight: number;
}

export interface PlannedTerm {
  readonly dictionary: Dictionary;
  readonly entry: Entry;
  /** The words whose documents together decide how rare the term is. By default, the term alone. */
  readonly synonyms?: readonly string[];
}

export interface AndPlan extends Omit<AndNode, "children"> {
  readonly children: readonly Plan[];
}

export interface NumbersPlan {
  readonly kind: "numbers";
  readonly index: NumberIndex;
  readonly filter: NumberFilter;
}

export interface ShapePlan {
  readonly kind: "shape";
  readonly index: ShapeIndex;
  readonly relation: Relation;
  readonly shape: Shape;
  /** Selects the documents whose shapes are near enough to be compared. */
  readonly nearby: Plan;
}

const NOTHING: Plan = { kind: "or", children: [], estimate: 0 };
const IS_MISSING: NumberFilter = { ranges: [[0, 0]], accepts: () => true };

/** Returns the parts of a plan whose terms count for the score. */
export function scoredTerms(plan: Plan): TermsPlan[] {
  if (plan.kind === "and" || plan.kind === "or") return plan.children.flatMap(scoredTerms);
  if (plan.kind === "optional") return scoredTerms(plan.child);
  return plan.kind === "terms" ? [plan] : [];
}

/** Plans one query. */
export class Planner {
  readonly #context: QueryContext;
  #expansions = 0;

  constructor(context: QueryContext) {
    this.#context = context;
  }

  *plan(node: QueryNode, outerWeight = 1): Computation<Plan> {
    const { definition, fields, snapshot, pace } = this.#context;
    const weight = outerWeight * (node.weight ?? 1);
    const estimate = snapshot.end;
    if (pace.isDue(OPERATION_UNITS)) yield;
    switch (node.kind) {
      case "none":
        return NOTHING;
      case "all":
        return { kind: "all", weight, estimate };
      case "not":
      case "optional":
        return { kind: node.kind, child: yield* this.plan(node.child, weight), estimate };
      case "and":
      case "or": {
        const children: Plan[] = [];
        for (const child of node.children) children.push(yield* this.plan(child, weight));
        if (node.kind === "or" && node.areSynonyms) return this.#synonyms(node.children, children);
        if (node.kind === "or" || children.length === 0) return union(children);
        const fewest = children.reduce((least, child) => Math.min(least, child.estimate), estimate);
        return { ...node, children, estimate: fewest };
      }
      case "text":
        return yield* this.#text(node, weight);
      case "tag":
        return yield* this.#tags(node.field, node.terms, weight);
      case "missing":
        return numbers(fields.missing.get(node.field), IS_MISSING);
      case "numeric":
      case "geo": {
        if (definition.fields[node.field]!.noIndex) return NOTHING;
        const filter = node.kind === "geo" ? geoFilter(node) : rangeFilter(node);
        return numbers(fields.numbers.get(node.field), filter);
      }
      case "shape": {
        const index = fields.shapes.get(node.field);
        if (index === undefined) return NOTHING;
        const { relation } = node;
        const shape = parseShape(node.text, index.isFlat);
        if (pace.isDue(node.text.length)) yield;
        const nearby = numbers(index.centers, index.candidates(relation, shape));
        return { kind: "shape", index, relation, shape, nearby, estimate: nearby.estimate };
      }
      case "vectorRange":
        return { kind: "vectorRange", node, estimate };
    }
  }

  /** A word matches itself, the words with the same stem, and the stem itself. */
  *#text(node: TextNode, weight: number): Computation<Plan> {
    const { text: index, textFields } = this.#context.fields;
    const fields = node.fields && textFields.map((field) => node.fields!.includes(field));
    const analyzer = this.#context.analyzers.of(node.language);
    const text = analyzer.fold(node.term.text);
    if (this.#context.pace.isDue(node.term.text.length)) yield;
    const terms = yield* this.#expand(index.terms, { ...node.term, text });
    const isPattern = node.term.match !== "exact";
    const isStemmed = index.fields.some((field, i) => field.isStemmed && (fields?.[i] ?? true));
    if (isStemmed && !isPattern && !node.verbatim) {
      const stem = analyzer.stem(node.term.text);
      terms.push(...lookUp(index.stems, stem));
      if (stem !== text) terms.push(...lookUp(index.terms, stem));
    }
    return { kind: "terms", index, terms, fields, isPattern, weight, estimate: documentsOf(terms) };
  }

  /** Gives synonyms one rarity, so that a rare synonym does not outrank the word of the query. */
  #synonyms(nodes: readonly QueryNode[], plans: readonly Plan[]): Plan {
    const analyzer = this.#context.analyzers.of();
    const firstTerm = (node: QueryNode): string[] => {
      if (node.kind === "and") return firstTerm(node.children[0]!);
      return node.kind === "text" ? [analyzer.fold(node.term.text)] : [];
    };
    const synonyms = nodes.flatMap(firstTerm);
    // A synonym can consist of several terms, such as pairs of characters. They share its weight.
    const shared = (plan: Plan, parts: number): Plan => {
      if (plan.kind === "and") {
        const { children } = plan;
        return { ...plan, children: children.map((part) => shared(part, parts * children.length)) };
      }
      if (plan.kind !== "terms") return plan;
      const terms = plan.terms.map((term) => ({ ...term, synonyms }));
      return { ...plan, terms, weight: plan.weight / parts };
    };
    return union(plans.map((plan) => shared(plan, 1)));
  }

  *#tags(field: number, tags: readonly Term[], weight: number): Computation<Plan> {
    const index = this.#context.fields.tags.get(field);
    if (index === undefined) return NOTHING;
    const { definition } = this.#context;
    const { caseSensitive } = definition.fields[field] as TagField;
    const children: Plan[] = [];
    for (const tag of tags) {
      const text = caseSensitive ? tag.text : foldCase(tag.text, definition.unicode);
      const terms = yield* this.#expand(index.terms, { ...tag, text });
      const isPattern = tag.match !== "exact";
      const estimate = documentsOf(terms);
      children.push({
        kind: "terms",
        index,
        terms,
        fields: undefined,
        isPattern,
        weight,
        estimate,
      });
      if (this.#context.pace.isDue(OPERATION_UNITS + tag.text.length)) yield;
    }
    return union(children);
  }

  *#expand(dictionary: Dictionary, term: Term): Computation<PlannedTerm[]> {
    if (term.match === "exact") return lookUp(dictionary, term.text);
    const limit = MAX_EXPANSIONS - this.#expansions + 1;
    const entries = yield* dictionary.matching(compilePattern(term), limit, this.#context.pace);
    this.#expansions += entries.length;
    if (this.#expansions > MAX_EXPANSIONS) {
      throw new CommandError(
        `ERR the patterns of a query may match at most ${MAX_EXPANSIONS} different words or tags: make '${excerpt(term.text)}' more specific`,
      );
    }
    return entries.map((entry) => ({ dictionary, entry }));
  }
}

function lookUp(dictionary: Dictionary, text: string): PlannedTerm[] {
  const entry = dictionary.find(text);
  return entry === undefined ? [] : [{ dictionary, entry }];
}

const documentsOf = (terms: readonly PlannedTerm[]): number =>
  terms.reduce((sum, { entry }) => sum + entry.documents, 0);

const union = (children: readonly Plan[]): Plan => ({
  kind: "or",
  children,
  estimate: children.reduce((sum, { estimate }) => sum + estimate, 0),
});

const numbers = (index: NumberIndex | undefined, filter: NumberFilter): Plan =>
  index ? { kind: "numbers", index, filter, estimate: index.estimate(filter) } : NOTHING;

const rangeFilter = ({ min, max, excludesMin, excludesMax }: NumericNode): NumberFilter => ({
  ranges: [[min, max]],
  accepts: (value) =>
    (excludesMin ? value > min : value >= min) && (excludesMax ? value < max : value <= max),
});

/** The cells around a larger circle may not cover it, because the circle can contain a pole. */
const MAX_CELL_RADIUS_METERS = 250_000;

function geoFilter(center: GeoNode): NumberFilter {
  const radius = center.radius * UNITS.get(center.unit)!;
  const usesCells = radius <= MAX_CELL_RADIUS_METERS && center.longitude !== 180;
  return {
    ranges: usesCells ? cellsOver({ center, radius }).map(scoresOf) : [[0, Number.MAX_VALUE]],
    accepts: (geohash) => distance(center, placeOf(geohash)) <= radius,
  };
}
