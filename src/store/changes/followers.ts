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

export class Followers<Follower> {
  /** The followers by database, key and prefix. See namesOf(). */
  readonly #byName = new Map<string, Set<Follower>>();
  /** The number of followed prefixes of each length. */
  readonly #lengths = new Map<number, number>();
  /** The followers of each database while all of them follow all of its keys. Filled on demand. */
  #ofAllKeys: (readonly Follower[])[] = [];
  /** The number of indexed names that stand for only some keys of a database. */
  #selections = 0;

  add(follower: Follower, followed: FollowedKeys): void {
    this.#ofAllKeys = [];
    for (const { name, length, selects } of namesOf(followed)) {
      const found = this.#byName.get(name);
      if (found !== undefined) {
        found.add(follower);
        continue;
      }
      this.#byName.set(name, new Set<Follower>().add(follower));
      if (selects) this.#selections++;
      if (length !== undefined) this.#lengths.set(length, (this.#lengths.get(length) ?? 0) + 1);
    }
  }

  /** Reverses add(). */
  remove(follower: Follower, followed: FollowedKeys): void {
    this.#ofAllKeys = [];
    for (const { name, length, selects } of namesOf(followed)) {
      const found = this.#byName.get(name);
      if (found === undefined) continue;
      found.delete(follower);
      if (found.size !== 0) continue;
      this.#byName.delete(name);
      if (selects) this.#selections--;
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
    if (this.#byName.size === 0) return [];
    const { type, database } = frameHead(frame);
    if (type === FRAME.floor) return [...(this.#byName.get(ofDatabase(database)) ?? [])];
    if (this.#selections === 0) {
      this.#ofAllKeys[database] ??= [...(this.#byName.get(ofPrefix(database, "")) ?? [])];
      return this.#ofAllKeys[database];
    }
    const key = keyTextOf(frame, 0);
    const found = [...(this.#byName.get(ofKey(database, key)) ?? [])];
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      const followers = this.#byName.get(ofPrefix(database, key.slice(0, length)));
      if (followers !== undefined) found.push(...followers);
    }
    return found;
  }
}

/** Returns the names under which a follower is indexed. `length` is set for prefixes. */
function namesOf({ database, keys, prefixes }: FollowedKeys) {
  const names: { name: string; length: number | undefined; selects: boolean }[] = [
    { name: ofDatabase(database), length: undefined, selects: false },
  ];
  for (const key of keys)
    names.push({ name: ofKey(database, latin1(key)), length: undefined, selects: true });
  for (const prefix of prefixes) {
    names.push({
      name: ofPrefix(database, latin1(prefix)),
      length: prefix.length,
      selects: prefix.length !== 0,
    });
  }
  return names;
}

const ofDatabase = (database: number): string => String(database);
const ofKey = (database: number, key: string): string => `${database}=${key}`;
const ofPrefix = (database: number, prefix: string): string => `${database}^${prefix}`;
