// The keys of a file whose types Ringlet does not have: arrays, and most types of modules.

import { shownKey } from "../../base/shown-key.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { ARRAY_TYPE_NAME } from "../../rdb/read-file.ts";

/** A refusal that skipping the unsupported keys would avoid. */
export class UnsupportedKeysError extends RdbError {}

export class UnsupportedKeys {
  total = 0;
  /** The number of keys by database and type. */
  readonly #counts = new Map<number, Map<string, number>>();
  #firstArray: Uint8Array | undefined;

  add(database: number, typeName: string, key: Uint8Array): void {
    const counts = this.#counts.get(database) ?? new Map<string, number>();
    this.#counts.set(database, counts.set(typeName, (counts.get(typeName) ?? 0) + 1));
    this.total++;
    if (typeName === ARRAY_TYPE_NAME) this.#firstArray ??= key.slice();
  }

  /** Throws UnsupportedKeysError RDB_DOES_NOT_FIT if there are any keys. */
  refuse(): void {
    if (this.total === 0) return;
    const reason =
      this.#firstArray === undefined
        ? `it has keys of modules (${this.#list}), which nodes do not have: remove them on the server, and save again`
        : `the key ${shownKey(this.#firstArray)} is an array, a type that Ringlet does not have. Delete all such keys on the server (${this.#list}), and save again`;
    throw new UnsupportedKeysError("RDB_DOES_NOT_FIT", reason);
  }

  /** Describes the keys as a noun phrase. */
  get text(): string {
    return `${this.total} unsupported ${this.total === 1 ? "key" : "keys"} (${this.#list})`;
  }

  /** The part of a summary that reports the keys as skipped. Empty if there are none. */
  get note(): string {
    return this.total === 0 ? "" : `; the import is INCOMPLETE: skipped ${this.text}`;
  }

  get #list(): string {
    const databases = [...this.#counts].sort(([one], [other]) => one - other);
    return databases
      .flatMap(([database, counts]) =>
        [...counts].map(([type, count]) => `${count} of ${type} in database ${database}`),
      )
      .join(", ");
  }
}
