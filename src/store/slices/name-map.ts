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
  readonly #parts: readonly Map<string, Value>[];

  /** `size` is the maximum number of names. */
  constructor(size: number) {
    const parts = size > MANY_NAMES ? PARTS : 1;
    this.#parts = Array.from({ length: parts }, () => new Map<string, Value>());
  }

  get(name: string): Value | undefined {
    return this.#partOf(name).get(name);
  }

  has(name: string): boolean {
    return this.#partOf(name).has(name);
  }

  set(name: string, value: Value): void {
    this.#partOf(name).set(name, value);
  }

  #partOf(name: string): Map<string, Value> {
    if (this.#parts.length === 1) return this.#parts[0]!;
    let hash = name.length;
    for (let at = name.length - 1, least = at - 4; at >= 0 && at > least; at--) {
      hash = hash * 31 + name.charCodeAt(at);
    }
    return this.#parts[hash % PARTS]!;
  }
}
