// A sharded map for large numbers of names.

/** The number of shards in a large map. */
const PARTS = 256;
/** The number of names above which a single Map would take too long to grow. */
const MANY_NAMES = 10_000;

/**
 * A map keyed by names (strings with one character per byte). It is sharded and never rehashes as a
 * whole, so adding a million names causes no long pause for other clients.
 */
export class NameMap<Value> {
  #parts: readonly Map<string, Value>[] = [new Map()];
  readonly #hashedBytes: number;

  /** `size` is the expected number of names. The last `hashedBytes` of a name select its shard. */
  constructor(size: number, hashedBytes = 4) {
    this.#hashedBytes = hashedBytes;
    if (size > MANY_NAMES) this.#shard();
  }

  get(name: string): Value | undefined {
    return this.#partOf(name).get(name);
  }

  has(name: string): boolean {
    return this.#partOf(name).has(name);
  }

  set(name: string, value: Value): void {
    this.#partOf(name).set(name, value);
    if (this.#parts.length === 1 && this.#parts[0]!.size > MANY_NAMES) this.#shard();
  }

  delete(name: string): void {
    this.#partOf(name).delete(name);
  }

  #shard(): void {
    const all = this.#parts[0]!;
    this.#parts = Array.from({ length: PARTS }, () => new Map<string, Value>());
    for (const [name, value] of all) this.set(name, value);
  }

  #partOf(name: string): Map<string, Value> {
    if (this.#parts.length === 1) return this.#parts[0]!;
    let hash = name.length;
    for (let at = name.length - 1, least = at - this.#hashedBytes; at >= 0 && at > least; at--) {
      hash = (hash * 31 + name.charCodeAt(at)) % PARTS;
    }
    return this.#parts[hash]!;
  }
}
