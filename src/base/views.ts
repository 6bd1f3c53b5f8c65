/**
 * Caches views of the start of a buffer by length. Creating a view takes longer than copying a
 * short message.
 */
export class Views<Bytes extends Uint8Array> {
  readonly #bytes: Bytes;
  /** A direct-mapped cache, indexed by the low bits of the length. */
  readonly #cached: (Bytes | undefined)[] = new Array(CACHE_SLOTS).fill(undefined);

  constructor(bytes: Bytes) {
    this.#bytes = bytes;
  }

  /** Returns a view of the first `length` bytes. */
  first(length: number): Bytes {
    const at = length & (CACHE_SLOTS - 1);
    const cached = this.#cached[at];
    if (cached !== undefined && cached.length === length) return cached;
    const view = this.#bytes.subarray(0, length) as Bytes;
    this.#cached[at] = view;
    return view;
  }
}

/** The number of cache slots. Must be a power of two. */
const CACHE_SLOTS = 256;
