/**
 * Caches views of the start of a buffer by length. Creating a view takes longer than copying a
 * short message.
 */
export class Views<Bytes extends Uint8Array> {
  readonly #bytes: Bytes;
  /** A direct-mapped cache, indexed by the low bits of the length. */
  readonly #kept: (Bytes | undefined)[] = new Array(KEPT).fill(undefined);

  constructor(bytes: Bytes) {
    this.#bytes = bytes;
  }

  /** Returns a view of the first `length` bytes. */
  first(length: number): Bytes {
    const at = length & (KEPT - 1);
    const kept = this.#kept[at];
    if (kept !== undefined && kept.length === length) return kept;
    const view = this.#bytes.subarray(0, length) as Bytes;
    this.#kept[at] = view;
    return view;
  }
}

/** The number of cache slots. Must be a power of two. */
const KEPT = 256;
