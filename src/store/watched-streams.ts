// Hides the changes of consumer groups from WATCH, outside a ring. Groups are stored in their stream,
// so such a change gives the stream a new stamp. While the stream is watched, that stamp stands for
// the version that the stream had before.

/** A stream whose stamp is `stamp` has the same entries and expiry as it had at `version`. */
export interface StampAlias {
  readonly stamp: bigint;
  readonly version: bigint;
}

/** Keys are named "database:key", with one character per byte. */
export class WatchedStreams {
  readonly aliases = new Map<string, StampAlias>();
  readonly #watchers = new Map<string, number>();

  get isEmpty(): boolean {
    return this.#watchers.size === 0;
  }

  has(name: string): boolean {
    return this.#watchers.has(name);
  }

  begin(name: string): void {
    this.#watchers.set(name, (this.#watchers.get(name) ?? 0) + 1);
  }

  end(name: string): void {
    const left = this.#watchers.get(name)! - 1;
    if (left > 0) {
      this.#watchers.set(name, left);
      return;
    }
    this.#watchers.delete(name);
    this.aliases.delete(name);
  }

  /** Returns the version that WATCH compares, for a stream with this stamp. */
  versionOf(name: string, stamp: bigint): bigint {
    const alias = this.aliases.get(name);
    return alias?.stamp === stamp ? alias.version : stamp;
  }

  /** Records that a write has changed a stream's stamp, but not its entries. */
  ignore(name: string, before: bigint, stamp: bigint): void {
    this.aliases.set(name, { stamp, version: this.versionOf(name, before) });
  }
}
