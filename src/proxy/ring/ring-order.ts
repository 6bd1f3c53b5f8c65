// Which earlier commands of a client of a ring its next one comes after: those on the same keys. One that is about all keys, or about the
// servers, comes after all of them; one of these that changes something comes before all that follow.

export class CommandOrder {
  /** The last command on each key that is under way, by the key. */
  readonly #last = new Map<string, Promise<void>>();
  /** The last one that all that follows comes after. */
  #barrier: Promise<void> | undefined;

  /** Resolves when those are done that a command on these keys comes after; undefined: none is under way. */
  before(keys: readonly string[]): Promise<void> | undefined {
    const before = keys.flatMap((key) => this.#last.get(key) ?? []);
    if (this.#barrier !== undefined) before.push(this.#barrier);
    if (before.length < 2) return before[0];
    return Promise.all(before).then(() => {});
  }

  /** The same for a command that names no keys. Those that wait for the same go on in the order in which they have asked. */
  beforeAll(): Promise<void> | undefined {
    const before = [...this.#last.values()];
    if (this.#barrier !== undefined) before.push(this.#barrier);
    return before.length === 0 ? undefined : Promise.all(before).then(() => {});
  }

  /** Notes a command that has begun; `done` never rejects. */
  begun(keys: readonly string[], done: Promise<void>): void {
    for (const key of keys) this.#last.set(key, done);
  }

  /** The same for one that everything comes after. */
  begunForAll(done: Promise<void>): void {
    this.#barrier = done;
  }

  /** Nothing is under way any more. */
  clear(): void {
    this.#last.clear();
    this.#barrier = undefined;
  }
}
