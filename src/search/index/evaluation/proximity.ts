// Tests where the words of a query are in a document: phrases, SLOP and INORDER.

import type { InvertedIndex } from "../fields/inverted-index.ts";
import { type AndPlan, type Plan, scoredTerms, type TermsPlan } from "./plan.ts";

/** Positions of words in ascending order. */
type Positions = readonly number[];

/** Returns true if an intersection restricts the positions of its words. */
export const isPositional = (plan: AndPlan): boolean => plan.slop !== undefined || !!plan.inOrder;

/** Finds the positions of the operands of an intersection or a union. */
export class Proximity {
  readonly #index: InvertedIndex;
  readonly #operands: readonly Plan[];
  /** The plans that search for each word and for each stem, by the ID of its entry. */
  readonly #byWord = new Map<number, TermsPlan[]>();
  readonly #byStem = new Map<number, TermsPlan[]>();
  /** The positions in the current document. */
  readonly #found = new Map<TermsPlan, number[]>();

  constructor(index: InvertedIndex, operands: readonly Plan[]) {
    this.#index = index;
    this.#operands = operands;
    for (const plan of operands.flatMap(scoredTerms)) {
      if (plan.index !== index) continue;
      for (const { dictionary, entry } of plan.terms) {
        const plans = dictionary === index.stems ? this.#byStem : this.#byWord;
        if (plans.has(entry.id)) plans.get(entry.id)!.push(plan);
        else plans.set(entry.id, [plan]);
      }
    }
  }

  /** Tests a document that matches all operands. Operands without words are not restricted. */
  matches(document: number, plan: AndPlan): boolean {
    return isWithinSlop(this.#locate(document), plan);
  }

  /** Returns the Euclidean norm of the distances between neighboring operands, rounded down. */
  distance(document: number): number {
    const lists = this.#locate(document);
    let squares = 0;
    for (let i = 1; i < lists.length; i++) squares += smallestGap(lists[i - 1]!, lists[i]!) ** 2;
    return Math.max(1, Math.floor(Math.sqrt(squares)));
  }

  /** Returns the positions of each operand that has any. */
  #locate(document: number): Positions[] {
    const { fields } = this.#index;
    this.#found.clear();
    for (const sequence = this.#index.sequence(document); sequence?.next();) {
      const { id, field, position } = sequence;
      this.#record(this.#byWord.get(id), field, position);
      if (this.#byStem.size === 0 || !fields[field]!.isStemmed) continue;
      const stem = this.#index.stemAt(sequence);
      if (stem) this.#record(this.#byStem.get(stem.id), field, position);
    }
    return this.#operands.map((plan) => this.#positions(plan)).filter(hasPositions);
  }

  #record(plans: readonly TermsPlan[] | undefined, field: number, position: number): void {
    if (plans === undefined) return;
    for (const plan of plans) {
      if (plan.fields?.[field] === false) continue;
      const positions = this.#found.get(plan);
      if (positions === undefined) this.#found.set(plan, [position]);
      else if (positions.at(-1) !== position) positions.push(position);
    }
  }

  /** Returns the positions of all words that make a plan match, or undefined if they are absent. */
  #positions(plan: Plan): Positions | undefined {
    if (plan.kind === "terms" && plan.index === this.#index) return this.#found.get(plan);
    if (plan.kind !== "and" && plan.kind !== "or") return [];
    const children = plan.children.map((child) => this.#positions(child));
    const lists = children.filter(hasPositions);
    const isMatch =
      plan.kind === "or"
        ? children.some((child) => child !== undefined)
        : !children.includes(undefined) && isWithinSlop(lists, plan);
    return isMatch ? lists.flat().sort((a, b) => a - b) : undefined;
  }
}

const hasPositions = (list: Positions | undefined): list is Positions => !!list?.length;

/** Returns true if one position of each list can be chosen with at most `slop` words between. */
function isWithinSlop(lists: readonly Positions[], plan: AndPlan): boolean {
  if (lists.length < 2 || !isPositional(plan)) return true;
  const maxSpan = (plan.slop ?? Number.POSITIVE_INFINITY) + lists.length - 1;
  return plan.inOrder ? fitsInOrder(lists, maxSpan) : fitsInAnyOrder(lists, maxSpan);
}

function fitsInOrder(lists: readonly Positions[], maxSpan: number): boolean {
  const offsets = lists.map(() => 0);
  for (const first of lists[0]!) {
    let last = first;
    for (let i = 1; i < lists.length && last - first <= maxSpan; i++) {
      const list = lists[i]!;
      while (list[offsets[i]!]! <= last) if (++offsets[i]! === list.length) return false;
      last = list[offsets[i]!]!;
    }
    if (last - first <= maxSpan) return true;
  }
  return false;
}

/** Slides a window over the lists by advancing the list with the lowest position. */
function fitsInAnyOrder(lists: readonly Positions[], maxSpan: number): boolean {
  const offsets = lists.map(() => 0);
  const current = (i: number) => lists[i]![offsets[i]!]!;
  for (;;) {
    let lowest = 0;
    let highest = 0;
    for (let i = 1; i < lists.length; i++) {
      if (current(i) < current(lowest)) lowest = i;
      if (current(i) > current(highest)) highest = i;
    }
    const span = current(highest) - current(lowest);
    // A single word cannot stand for all operands.
    if (span > 0 && span <= maxSpan) return true;
    if (++offsets[lowest]! === lists[lowest]!.length) return false;
  }
}

function smallestGap(a: Positions, b: Positions): number {
  let smallest = Number.POSITIVE_INFINITY;
  for (let i = 0, j = 0; i < a.length && j < b.length; a[i]! < b[j]! ? i++ : j++) {
    smallest = Math.min(smallest, Math.abs(a[i]! - b[j]!));
  }
  return smallest;
}
