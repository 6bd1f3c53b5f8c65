/** The digests of a receiver's keys. They are sorted, so no choice of digests makes a search slow. */
import { DIGEST_BYTES } from "../../store/changes/sync-protocol.ts";

export class DigestSet {
  readonly #digests: BigUint64Array;
  /** The same memory as pairs of a lower and an upper half, which are faster to compare. */
  readonly #halves: Uint32Array;
  readonly #isMatched: Uint8Array;

  /** Copies concatenated digests. Call sort() before match(). */
  constructor(bytes: Uint8Array) {
    this.#digests = new BigUint64Array(Math.floor(bytes.length / DIGEST_BYTES));
    const { buffer, length } = this.#digests;
    new Uint8Array(buffer).set(bytes.subarray(0, buffer.byteLength));
    this.#halves = new Uint32Array(buffer);
    this.#isMatched = new Uint8Array(length);
  }

  get size(): number {
    return this.#digests.length;
  }

  get bytes(): number {
    return this.size * (DIGEST_BYTES + 1);
  }

  sort(): void {
    this.#digests.sort();
  }

  /** Returns true, and marks the digest, if the set has the digest with these halves. */
  match(lower: number, upper: number): boolean {
    const halves = this.#halves;
    let low = 0;
    for (let high = this.size; low < high;) {
      const middle = (low + high) >>> 1;
      const other = halves[2 * middle + 1]!;
      if (other < upper || (other === upper && halves[2 * middle]! < lower)) low = middle + 1;
      else high = middle;
    }
    if (halves[2 * low] !== lower || halves[2 * low + 1] !== upper) return false;
    this.#isMatched[low] = 1;
    return true;
  }

  /** Returns the concatenated digests that match() has not found. */
  unmatched(): Uint8Array {
    const isLeft = (digest: bigint, at: number, all: BigUint64Array) =>
      this.#isMatched[at] === 0 && digest !== all[at - 1];
    return new Uint8Array(this.#digests.filter(isLeft).buffer);
  }
}
