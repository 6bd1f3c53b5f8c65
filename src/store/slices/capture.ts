/** Bytes that a kept element takes beside itself, about: its place in the Map. */
const KEPT_BYTES = 50;
/** Bytes of kept elements from which on who reads must not wait for others. */
const MAX_KEPT_BYTES = 1024 * 1024;

/**
 * The elements of a collection at the places 0 to size - 1, as they were when the capture was made.
 * The collection goes on changing: it calls keep() before it changes or empties a place. So a
 * capture costs nothing to make, and at most one reference for each element.
 */
export class Capture<Element> {
  readonly size: number;
  readonly #elements: readonly Element[];
  readonly #kept = new Map<number, Element>();
  #needed = 0;

  /** `elements`: where the collection has them, for good. */
  constructor(elements: readonly Element[]) {
    this.#elements = elements;
    this.size = elements.length;
  }

  /** The element that was at a place. */
  at(place: number): Element {
    const kept = this.#kept.size === 0 ? undefined : this.#kept.get(place);
    return kept === undefined ? this.#elements[place]! : kept;
  }

  /** The places in front of this one are not asked for any more. */
  needOnlyFrom(place: number): void {
    if (this.#kept.size !== 0) {
      for (let done = this.#needed; done < place; done++) this.#kept.delete(done);
    }
    this.#needed = place;
  }

  /** Keeps what is at a place, which is about to change. */
  keep(place: number): void {
    if (place < this.#needed || place >= this.size || this.#kept.has(place)) return;
    this.#kept.set(place, this.#elements[place]!);
  }

  /** Whether so much is kept that who reads must not wait for others. */
  get isPressed(): boolean {
    return this.#kept.size * KEPT_BYTES > MAX_KEPT_BYTES;
  }
}
