// Sorted set operations for ZUNION, ZINTER, ZDIFF and their STORE forms. A plain set is also a
// valid source, and its members have the score 1.

import type { Command } from "../../store/command.ts";
import type { Member } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import { type Computation, sorted, sortInPlace } from "../../store/slices/computation.ts";
import { NameMap } from "../../store/slices/name-map.ts";
import type { LongReply, Steps } from "../../store/slices/steps.ts";
import { combine, type Source } from "../../store/sources.ts";
import { replyScore } from "../score-text.ts";
import { type ElementParts, type Made, make, storing } from "../store-result.ts";
import {
  type Aggregate,
  readKeys,
  readOptions,
  type SortedSetOptions,
} from "./operation-options.ts";

/** The number of members processed or returned per step. */
const STEP_MEMBERS = 500;

/** Yields the members of the result in batches, in any order and without duplicates. */
type Parts = Generator<readonly Member[], void, void>;
export type SortedSetOperation = (sources: readonly Weighted[], aggregate: Aggregate) => Parts;

/** A source and the factor for its scores. */
export interface Weighted {
  readonly source: Source;
  readonly weight: number;
  /** True if every score of the source counts as 1. */
  readonly ignoresScores: boolean;
}

/** `isDifference` is set for commands that accept neither WEIGHTS nor AGGREGATE. */
interface Form {
  readonly isDifference?: true;
}

/**
 * Returns a command handler that applies an operation to the keys after numkeys and replies with
 * the result.
 */
export const replyingOf =
  (operation: SortedSetOperation, form: Form = {}): Command["run"] =>
  (call) => {
    const keys = readKeys(call, 1);
    combine(call, keys, KINDS, () => {
      const options = readOptions(call, keys, { hasScores: true, ...form });
      return {
        compute: (sources) =>
          sortedMembers(operation(weighted(sources, options), options.aggregate)),
        tell: (members, reply) => tellMembers(members, options.withScores, reply),
      };
    });
  };

/** Returns a command handler that stores the result of an operation at the first argument. */
export const storingOf =
  (operation: SortedSetOperation, form: Form = {}): Command["run"] =>
  (call) => {
    const { store } = call;
    const keys = readKeys(call, 2);
    combine(call, keys, KINDS, () => {
      const options = readOptions(call, keys, form);
      return storing(call, 1, (sources) =>
        makeSorted(store, operation(weighted(sources, options), options.aggregate)),
      );
    });
  };

export const KINDS = [KIND.zset, KIND.set];

/** Builds a sorted set from batches of members. */
export const makeSorted = (
  store: EmbeddedStore,
  parts: Iterable<readonly Member[]>,
): Computation<Made> => make(store, "zadd", elementsOf(parts));

function* elementsOf(parts: Iterable<readonly Member[]>): ElementParts {
  for (const members of parts) {
    yield { names: members.map(nameOf), scores: members.map(scoreOf) };
  }
}

/** Compares members by score, then by name. */
export function inOrder(a: Member, b: Member): number {
  if (a[1] !== b[1]) return a[1] < b[1] ? -1 : 1;
  return a[0] < b[0] ? -1 : a[0] > b[0] ? 1 : 0;
}

const nameOf = (member: Member): string => member[0];
const scoreOf = (member: Member): number => member[1];

function weighted(
  sources: readonly Source[],
  { weights, ignoresScores }: Pick<SortedSetOptions, "weights" | "ignoresScores">,
): Weighted[] {
  return sources.map((source, i) => ({ source, weight: weights?.[i] ?? 1, ignoresScores }));
}

export function* tellMembers(
  members: readonly Member[],
  withScores: boolean,
  reply: LongReply,
): Steps {
  if (withScores) reply.pairs(members.length);
  else reply.array(members.length);
  for (let i = 0; i < members.length; i++) {
    const member = members[i]!;
    if (withScores) reply.pair();
    reply.latin1(nameOf(member));
    if (withScores) replyScore(reply, scoreOf(member));
    if (i % STEP_MEMBERS === STEP_MEMBERS - 1) yield;
  }
}

/**
 * Sorts the sources, smallest first. Scores are summed in this order, which affects their rounding.
 */
const bySize = (sources: readonly Weighted[]): Weighted[] =>
  sortInPlace(sources.slice(), (a, b) => a.source.size - b.source.size);

/** Applies a weight. An infinite score times 0 is 0. */
const times = (score: number, weight: number): number => {
  const product = score * weight;
  return Number.isNaN(product) ? 0 : product;
};

/** Yields the members that are in all sources. */
export function* intersection(sources: readonly Weighted[], aggregate: Aggregate): Parts {
  const others = bySize(sources);
  const smallest = others.shift()!;
  for (let members of own(smallest)) {
    for (const other of others) {
      const scores = scoresIn(other.source, members);
      for (let i = 0; i < scores.length; i++) {
        const found = scores[i];
        if (found === undefined) continue;
        const member = members[i]!;
        member[1] = aggregate(member[1], (other.ignoresScores ? 1 : found) * other.weight);
      }
      members = members.filter((_, i) => scores[i] !== undefined);
    }
    yield members;
  }
}

/** Yields the members of a source with weighted scores. */
function* own({ source, weight, ignoresScores }: Weighted): Parts {
  for (let rank = 0; rank < source.size; rank += STEP_MEMBERS) {
    const members = source.open().members(rank, STEP_MEMBERS);
    for (const member of members) member[1] = times(ignoresScores ? 1 : member[1], weight);
    yield members;
  }
}

function scoresIn(source: Source, members: readonly Member[]): (number | undefined)[] {
  if (members.length === 0) return [];
  return source.open().scores(members.map(nameOf));
}

/**
 * With up to this many sources, members are looked up in each source. With more, they are collected
 * in a map.
 */
const FEW_SOURCES = 4;

/** Yields the members of all sources. */
export function* union(sources: readonly Weighted[], aggregate: Aggregate): Parts {
  const ordered = bySize(sources);
  if (sources.length > FEW_SOURCES) {
    yield* gathered(ordered, aggregate);
    return;
  }
  for (const [index, one] of ordered.entries()) {
    for (let members of own(one)) {
      // Skip members that were already yielded with an earlier source.
      for (const { source } of ordered.slice(0, index)) {
        const scores = scoresIn(source, members);
        members = members.filter((_, i) => scores[i] === undefined);
      }
      for (const { source, weight, ignoresScores } of ordered.slice(index + 1)) {
        const scores = scoresIn(source, members);
        for (let i = 0; i < scores.length; i++) {
          const found = scores[i];
          if (found === undefined) continue;
          const member = members[i]!;
          member[1] = aggregate(member[1], times(ignoresScores ? 1 : found, weight));
        }
      }
      yield members;
    }
  }
}

/** Yields the union of many sources by collecting their members in a map. */
function* gathered(sources: readonly Weighted[], aggregate: Aggregate): Parts {
  const found = new NameMap<Member>(sources.reduce((sum, { source }) => sum + source.size, 0));
  const all: Member[] = [];
  for (const source of sources) {
    for (const members of own(source)) {
      for (const member of members) {
        const before = found.get(member[0]);
        if (before !== undefined) {
          before[1] = aggregate(before[1], member[1]);
          continue;
        }
        found.set(member[0], member);
        all.push(member);
      }
      yield [];
    }
  }
  for (let from = 0; from < all.length; from += STEP_MEMBERS) {
    yield all.slice(from, from + STEP_MEMBERS);
  }
}

/** Yields the members of the first source that are in no other source. */
export function* difference([first, ...others]: readonly Weighted[]): Parts {
  const some = others.map((other) => other.source).filter(({ size }) => size !== 0);
  const size = some.reduce((sum, other) => sum + other.size, 0);
  // If the other sources are many but small, collect their members in one map. Otherwise, look up
  // each member in each source.
  const isNoted = some.length > FEW_SOURCES && size < first!.source.size;
  const gone = isNoted ? new NameMap<true>(size) : undefined;
  if (gone !== undefined) {
    for (const other of some) {
      for (let rank = 0; rank < other.size; rank += STEP_MEMBERS) {
        for (const name of other.open().names(rank, STEP_MEMBERS)) gone.set(name, true);
        yield [];
      }
    }
  }
  for (let members of own(first!)) {
    if (gone !== undefined) members = members.filter(([name]) => !gone.has(name));
    else {
      for (const other of some) {
        const scores = scoresIn(other, members);
        members = members.filter((_, i) => scores[i] === undefined);
      }
    }
    yield members;
  }
}

function* sortedMembers(parts: Parts): Computation<Member[]> {
  const members: Member[] = [];
  for (const part of parts) {
    for (const member of part) members.push(member);
    yield;
  }
  return yield* sorted(members, inOrder);
}
