// Implements GEOSEARCH, GEORADIUS, GEORADIUSBYMEMBER and their storing variants, which find the
// members of a sorted set whose scores lie in an area.

import { latin1 } from "../../base/latin1.ts";
import { listOf } from "../../base/list-of.ts";
import type { Call } from "../../store/command.ts";
import type { Decoder } from "../../store/elements.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import { KIND } from "../../store/kernel/kernel-types.ts";
import type { Reply } from "../../store/reply.ts";
import {
  type Computation,
  type Places,
  places,
  sortedPlaces,
} from "../../store/slices/computation.ts";
import type { LongReply, Steps } from "../../store/slices/steps.ts";
import { combine, type Source } from "../../store/sources.ts";
import { type ElementParts, type Made, make, storing } from "../store-result.ts";
import { type Area, cellsOver, distanceInside } from "./area.ts";
import { replyLength, replyPlace } from "./coordinates.ts";
import { placeOf, scoresOf } from "./grid.ts";
import { readSearch, type Search, type SearchForm } from "./search-options.ts";

/**
 * The members in the area, as parallel arrays. One object per member would cost too much garbage
 * collection time.
 */
interface Found {
  readonly names: string[];
  readonly scores: number[];
  /** The distances from the center, in meters. */
  readonly distances: number[];
}

/** The matches, with the indexes of those to return in reply order. */
interface Chosen extends Found {
  readonly order: Places;
}

export function searchPlaces(call: Call, form: SearchForm): void {
  const { store } = call;
  combine<Chosen | Made>(call, [form.source], [KIND.zset], (size) => {
    const search = readSearch(call, form, size !== 0);
    const { target } = search;
    if (target === undefined) {
      return {
        compute: (sources) => choose(store, sources[0]!, search),
        tell: (chosen, reply) => tellAll(chosen as Chosen, search, reply),
      };
    }
    return storing(call, target, (sources) => makeChosen(store, sources[0]!, search));
  });
}

function* choose(store: EmbeddedStore, source: Source, search: Search): Computation<Chosen> {
  const { area, count, order } = search;
  const found: Found = { names: [], scores: [], distances: [] };
  if (area !== undefined) yield* find(store, source, area, search, found);
  const { names, scores, distances } = found;
  const all =
    order === 0 || distances.length < 2
      ? places(distances.length)
      : yield* sortedPlaces(distances.length, (a, b) => order * (distances[a]! - distances[b]!));
  return { names, scores, distances, order: count === 0 ? all : all.slice(0, count) };
}

function* elementsOf(
  { names, scores, distances, order }: Chosen,
  { storesDistance, unit }: Search,
): ElementParts {
  for (let from = 0; from < order.length; from += SOME) {
    const part = listOf(Math.min(SOME, order.length - from), (i) => order[from + i]!);
    yield {
      names: part.map((at) => names[at]!),
      scores: part.map((at) => (storesDistance ? distances[at]! / unit : scores[at]!)),
    };
  }
}

function* tellAll(chosen: Chosen, search: Search, reply: LongReply): Steps {
  const { order } = chosen;
  reply.array(order.length);
  for (let i = 0; i < order.length; i++) {
    tell(reply, chosen, order[i]!, search);
    if (i % SOME === SOME - 1) yield;
  }
}

function tell(reply: Reply, { names, scores, distances }: Found, at: number, search: Search): void {
  const { withDistance, withHash, withPlace } = search;
  const more = Number(withDistance) + Number(withHash) + Number(withPlace);
  if (more !== 0) reply.array(1 + more);
  reply.latin1(names[at]!);
  if (withDistance) replyLength(reply, distances[at]! / search.unit);
  if (withHash) reply.integer(BigInt(Math.trunc(scores[at]!)));
  if (withPlace) replyPlace(reply, placeOf(scores[at]!));
}

/** The number of members that are examined before the search checks its count and yields. */
const SOME = 500;
/** The number of polygon edges that are tested before the search yields. */
const EDGES_PER_STEP = 100_000;

/** Finds the members in an area. With ANY, stops at the requested count. */
function* find(
  store: EmbeddedStore,
  source: Source,
  area: Area,
  { count, isAny }: Search,
  { names, scores, distances }: Found,
): Computation<void> {
  const collect: Decoder<void> = ({ bytes, data }, name, value) => {
    const score = data.getFloat64(value, true);
    const distance = distanceInside(area, placeOf(score));
    if (distance === undefined) return;
    names.push(latin1(bytes, name, value - name));
    scores.push(score);
    distances.push(distance);
  };
  const edges = "vertices" in area ? area.vertices.length : 1;
  const step = Math.min(SOME, Math.ceil(EDGES_PER_STEP / edges));
  let elements = source.open();
  let examined = 0;
  for (const cell of cellsOver(area)) {
    const range = scoresOf(cell);
    const end = store.types.collectionBelow(range[1]) >>> 0;
    for (let rank = store.types.collectionBelow(range[0]) >>> 0; rank < end;) {
      const some = Math.min(step - examined, end - rank);
      elements.readAs(rank, some, collect);
      rank += some;
      examined += some;
      if (isAny && names.length >= count) {
        // Keep the first matches. They are sorted afterwards in the requested order.
        for (const list of [names, scores, distances]) list.length = count;
        return;
      }
      if (examined < step) continue;
      yield;
      elements = source.open();
      examined = 0;
    }
  }
}

function* makeChosen(store: EmbeddedStore, source: Source, search: Search): Computation<Made> {
  const chosen = yield* choose(store, source, search);
  return yield* make(store, "zadd", elementsOf(chosen, search));
}
