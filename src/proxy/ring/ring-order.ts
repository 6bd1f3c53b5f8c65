// Orders one client's concurrent commands in a ring with Redis backends. A command waits for
// earlier commands on the same keys. A command without keys waits for all earlier commands and, if
// it writes, all later commands wait for it.

export class CommandOrder {
  /** The most recent in-flight command on each key. */
  readonly #last = new Map<string, Promise<void>>();
  /** The most recent command that all later commands must wait for. */
  #barrier: Promise<void> | undefined;

  /**
   * Returns a promise for the commands that must finish before a command on `keys`, or undefined if
   * there are none.
   */
  before(keys: readonly string[]): Promise<void> | undefined {
    const before = keys.flatMap((key) => this.#last.get(key) ?? []);
    if (this.#barrier !== undefined) before.push(this.#barrier);
    if (before.length < 2) return before[0];
    return Promise.all(before).then(() => {});
  }

  /**
   * Like before(), for a command without keys. Commands that wait for the same predecessors resume
   * in the order in which they called.
   */
  beforeAll(): Promise<void> | undefined {
    const before = [...this.#last.values()];
    if (this.#barrier !== undefined) before.push(this.#barrier);
    return before.length === 0 ? undefined : Promise.all(before).then(() => {});
  }

  /** Records a command that has started. `done` must not reject. */
  begun(keys: readonly string[], done: Promise<void>): void {
    for (const key of keys) this.#last.set(key, done);
  }

  /** Records a command that all later commands must wait for. */
  begunForAll(done: Promise<void>): void {
    this.#barrier = done;
  }

  /** Resets the state once no commands are in flight. */
  clear(): void {
    this.#last.clear();
    this.#barrier = undefined;
  }
}
