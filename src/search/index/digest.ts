// A fast 53-bit digest, which detects that a write has not changed the indexed values. It is not
// cryptographic.

/** Hashes a sequence of byte arrays and other digests in two lanes of 32 bits. */
export class Digest {
  #low = 0x243f6a88;
  #high = 0x13198a2e;

  get value(): number {
    return (this.#high >>> 11) * 2 ** 32 + (this.#low >>> 0);
  }

  addBytes(bytes: Uint8Array): void {
    let at = 0;
    for (; at + 4 <= bytes.length; at += 4) {
      this.#mix(
        bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24),
      );
    }
    for (; at < bytes.length; at++) this.#mix(bytes[at]!);
    this.addInteger(bytes.length);
  }

  addInteger(value: number): void {
    this.#mix(value | 0);
    this.#mix((value / 2 ** 32) | 0);
  }

  #mix(word: number): void {
    const low = Math.imul(this.#low ^ word, 0x85ebca6b);
    const high = Math.imul(this.#high + (low ^ (low >>> 15)), 0xc2b2ae35);
    this.#high = high ^ (high >>> 13);
    this.#low = (low + this.#high) | 0;
  }
}
