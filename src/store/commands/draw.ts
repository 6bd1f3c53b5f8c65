import { CommandError } from "./command.ts";

/**
 * `length` places of a collection with `size` elements, all different unless one may come again;
 * each is drawn when it is asked for.
 */
export function* draw(
  size: number,
  length: number,
  mayRepeat: boolean,
  below: (bound: number) => number,
): Iterable<number> {
  if (mayRepeat) {
    for (let left = length; left > 0; left--) yield below(size);
  } else if (length === size) {
    for (let place = 0; place < size; place++) yield place;
  } else if (length * SHUFFLE_FROM > size) {
    yield* shuffled(size, length, below);
  } else {
    const places = new Set<number>();
    while (places.size < length) {
      const place = below(size);
      if (places.has(place)) continue;
      places.add(place);
      yield place;
    }
  }
}

/** Above this share of all places, drawing without repeating takes longer than shuffling. */
const SHUFFLE_FROM = 3;

/** The first `length` of all places, shuffled (Fisher, Yates). */
function* shuffled(size: number, length: number, below: (bound: number) => number) {
  const places = new Uint32Array(size);
  for (let place = 0; place < size; place++) places[place] = place;
  for (let i = 0; i < length; i++) {
    const other = i + below(size - i);
    const drawn = places[other]!;
    places[other] = places[i]!;
    yield drawn;
  }
}

/**
 * Elements that one call may answer: a reply with more would not fit into memory, however short
 * they are.
 */
const MAX_DRAWN = 2 ** 24;

export const outOfRange = (): CommandError => new CommandError("ERR value is out of range");

/**
 * How many elements are drawn of `size` where `count` are asked for; a negative number lets them
 * repeat. Throws where those are too many.
 */
export function drawnOf(size: number, count: number): number {
  if (size === 0) return 0;
  if (count < -MAX_DRAWN) throw outOfRange();
  return count < 0 ? -count : Math.min(count, size);
}
