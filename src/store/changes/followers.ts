/**
 * An index of followers by key and by prefix. The cost of a change does not depend on the number of
 * followers of other keys.
 */

import { latin1 } from "../../base/latin1.ts";
import { FRAME, frameHead } from "../../link/frame.ts";
import { keyTextOf } from "./change.ts";

/** The followed keys and prefixes of one database. */
export interface FollowedKeys {
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  readonly prefixes: readonly Uint8Array[];
}

export const allKeysOf = (database: number): FollowedKeys => ({
  database,
  keys: [],
  prefixes: [new Uint8Array(0)],
});

/** The followers of one database. */
interface DatabaseFollowers<Follower> {
  /** The followers of any keys, all of which a flush concerns. */
  readonly all: Set<Follower>;
  /** The followers of the empty prefix, and the same as an array, which is filled on demand. */
  readonly ofAllKeys: Set<Follower>;
  listed: readonly Follower[] | undefined;
}

export class Followers<Follower> {
  readonly #databases: (DatabaseFollowers<Follower> | undefined)[] = [];
  /** The followers of some keys of a database, by key and by prefix. See namesOf(). */
  readonly #byName = new Map<string, Set<Follower>>();
  /** The number of followed prefixes of each length. */
  readonly #lengths = new Map<number, number>();

  add(follower: Follower, followed: FollowedKeys): void {
    this.#databases[followed.database] ??= {
      all: new Set(),
      ofAllKeys: new Set(),
      listed: undefined,
    };
    const database = this.#databases[followed.database]!;
    database.all.add(follower);
    if (hasAllKeys(followed)) {
      database.ofAllKeys.add(follower);
      database.listed = undefined;
      return;
    }
    for (const { name, length } of namesOf(followed)) {
      const found = this.#byName.get(name);
      if (found !== undefined) {
        found.add(follower);
        continue;
      }
      this.#byName.set(name, new Set<Follower>().add(follower));
      if (length !== undefined) this.#lengths.set(length, (this.#lengths.get(length) ?? 0) + 1);
    }
  }

  /** Reverses add(). */
  remove(follower: Follower, followed: FollowedKeys): void {
    const database = this.#databases[followed.database];
    if (database === undefined) return;
    database.all.delete(follower);
    if (hasAllKeys(followed)) {
      database.ofAllKeys.delete(follower);
      database.listed = undefined;
      return;
    }
    for (const { name, length } of namesOf(followed)) {
      const found = this.#byName.get(name);
      if (found === undefined) continue;
      found.delete(follower);
      if (found.size !== 0) continue;
      this.#byName.delete(name);
      if (length === undefined) continue;
      const left = this.#lengths.get(length)! - 1;
      if (left === 0) this.#lengths.delete(length);
      else this.#lengths.set(length, left);
    }
  }

  /**
   * Returns the followers of a change, possibly with duplicates. isChange() must be true for
   * `frame`.
   */
  find(frame: Uint8Array): readonly Follower[] {
    const { type, database } = frameHead(frame);
    if (!this.hasAny(database)) return [];
    if (type === FRAME.floor) return [...this.#databases[database]!.all];
    return this.ofKey(database, this.#byName.size === 0 ? "" : keyTextOf(frame, 0));
  }

  hasAny(database: number): boolean {
    return (this.#databases[database]?.all.size ?? 0) !== 0;
  }

  /** Returns the subscribers to a key, possibly with duplicates. `key` is a Latin-1 string. */
  ofKey(database: number, key: string): readonly Follower[] {
    const followers = this.#databases[database];
    if (followers === undefined) return [];
    followers.listed ??= [...followers.ofAllKeys];
    if (this.#byName.size === 0) return followers.listed;
    const found = [...followers.listed, ...(this.#byName.get(ofKey(database, key)) ?? [])];
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      const ofLength = this.#byName.get(ofPrefix(database, key.slice(0, length)));
      if (ofLength !== undefined) found.push(...ofLength);
    }
    return found;
  }
}

const hasAllKeys = ({ prefixes }: FollowedKeys): boolean =>
  prefixes.some(({ length }) => length === 0);

/** Returns the names under which a follower is indexed. `length` is set for prefixes. */
const namesOf = ({ database, keys, prefixes }: FollowedKeys) => [
  ...keys.map((key) => ({ name: ofKey(database, latin1(key)), length: undefined })),
  ...prefixes.map((prefix) => ({
    name: ofPrefix(database, latin1(prefix)),
    length: prefix.length,
  })),
];

const ofKey = (database: number, key: string): string => `${database}=${key}`;
const ofPrefix = (database: number, prefix: string): string => `${database}^${prefix}`;
