/**
 * Who follows which keys: found by the name of a key and by its beginnings, so that a change costs
 * the same however many follow others.
 */

import { latin1 } from "../../base/latin1.ts";
import { FRAME, frameHead, frameKey } from "../../link/frame.ts";

/** Keys of one database. */
export interface FollowedKeys {
  readonly database: number;
  readonly keys: readonly Uint8Array[];
  readonly prefixes: readonly Uint8Array[];
}

export class Followers<Follower> {
  /** By database, by key, and by prefix: see namesOf(). */
  readonly #byName = new Map<string, Set<Follower>>();
  /** How many prefixes are so long. */
  readonly #lengths = new Map<number, number>();

  add(follower: Follower, followed: FollowedKeys): void {
    for (const { name, length } of namesOf(followed)) {
      const found = this.#byName.get(name);
      if (found !== undefined) {
        found.add(follower);
        continue;
      }
      this.#byName.set(name, new Set([follower]));
      if (length !== undefined) this.#lengths.set(length, (this.#lengths.get(length) ?? 0) + 1);
    }
  }

  /** Undoes add(). */
  remove(follower: Follower, followed: FollowedKeys): void {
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
   * Those whom a change concerns, some perhaps several times. `frame`: one for which isChange() is
   * true.
   */
  find(frame: Uint8Array): readonly Follower[] {
    if (this.#byName.size === 0) return [];
    const { type, database } = frameHead(frame);
    if (type === FRAME.floor) return [...(this.#byName.get(ofDatabase(database)) ?? [])];
    const key = textOf(frameKey(frame));
    const found = [...(this.#byName.get(ofKey(database, key)) ?? [])];
    for (const length of this.#lengths.keys()) {
      if (length > key.length) continue;
      const followers = this.#byName.get(ofPrefix(database, key.slice(0, length)));
      if (followers !== undefined) found.push(...followers);
    }
    return found;
  }
}

/** Under which names a follower is found; `length`: of a prefix. */
function namesOf({ database, keys, prefixes }: FollowedKeys) {
  return [
    { name: ofDatabase(database), length: undefined },
    ...keys.map((key) => ({ name: ofKey(database, textOf(key)), length: undefined })),
    ...prefixes.map((prefix) => ({
      name: ofPrefix(database, textOf(prefix)),
      length: prefix.length,
    })),
  ];
}

const ofDatabase = (database: number): string => String(database);
const ofKey = (database: number, key: string): string => `${database}=${key}`;
const ofPrefix = (database: number, prefix: string): string => `${database}^${prefix}`;

/** One character for each byte. */
const textOf = (key: Uint8Array): string => latin1(key);
