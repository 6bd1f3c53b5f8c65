// A set of keys that a summary counts and names.

import { latin1 } from "../base/latin1.ts";
import { shownKey } from "../base/shown-key.ts";
import type { KeyInDatabase } from "./collection-slices.ts";

/** The number of keys that a summary names. */
const MAX_NAMES = 20;

/** Returns the part of a summary that reports the unreadable keys that an import has left out. */
export const skippedNote = (keys: NamedKeys): string =>
  keys.size === 0 ? "" : `; the import is INCOMPLETE: skipped ${keys.text("unreadable ")}`;

export class NamedKeys {
  readonly #keys = new Set<string>();
  readonly #names: string[] = [];

  get size(): number {
    return this.#keys.size;
  }

  add(place: KeyInDatabase): void {
    if (this.has(place)) return;
    const { database, key } = place;
    this.#keys.add(`${database} ${latin1(key)}`);
    if (this.#names.length < MAX_NAMES)
      this.#names.push(shownKey(key) + (database === 0 ? "" : ` in database ${database}`));
  }

  has({ database, key }: KeyInDatabase): boolean {
    return this.size > 0 && this.#keys.has(`${database} ${latin1(key)}`);
  }

  /** Describes the keys as a noun phrase. `adjective` ends with a space. */
  text(adjective = ""): string {
    const { size } = this;
    const more = size > MAX_NAMES ? ` and ${size - MAX_NAMES} more` : "";
    return `${size} ${adjective}${size === 1 ? "key" : "keys"} (${this.#names.join(", ")}${more})`;
  }
}
