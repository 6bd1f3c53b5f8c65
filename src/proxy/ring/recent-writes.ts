// Remembers the keys that a client wrote most recently, so that WAIT can count their replicas in
// proxy mode.

/** The maximum number and total size of keys per client. WAIT ignores older writes. */
export const WAIT_KEYS = 64;
const WAIT_KEY_BYTES = 16 * 1024;

export class WrittenKeys {
  /** Ordered from least to most recently written. */
  readonly #keys = new Set<string>();
  #bytes = 0;

  /** Records written keys, given as latin1 strings. */
  note(keys: readonly string[]): void {
    for (const key of keys) {
      if (!this.#keys.delete(key)) this.#bytes += key.length;
      this.#keys.add(key);
    }
    for (const key of this.#keys) {
      if (this.#keys.size <= WAIT_KEYS && this.#bytes <= WAIT_KEY_BYTES) return;
      this.#keys.delete(key);
      this.#bytes -= key.length;
    }
  }

  get all(): readonly string[] {
    return [...this.#keys];
  }
}
