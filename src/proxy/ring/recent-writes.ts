// The keys that a client of a ring has written last, for WAIT: the replicas that hold them are counted when it asks.

/** Keys that are remembered of each client, and their bytes together; what was written before is not looked at. */
export const WAIT_KEYS = 64;
const WAIT_KEY_BYTES = 16 * 1024;

export class WrittenKeys {
  /** In the order in which they were written last. */
  readonly #keys = new Set<string>();
  #bytes = 0;

  /** One character for each byte, as all keys here. */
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
