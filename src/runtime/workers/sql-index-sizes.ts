/** Stores the sizes of an object's search indexes, one row for each index. */
import type { StoredSizes } from "../../search/table/parts.ts";
import type { ObjectStorage } from "./platform.ts";
import { hasTable, run } from "./sql.ts";

const TABLE = "ringlet_index_sizes";

export class SqlIndexSizes implements StoredSizes {
  readonly sizes = new Map<string, number>();
  readonly maxBytes: number;
  readonly #storage: ObjectStorage;

  /** Throws RingletError DISK_FAILED. */
  constructor(storage: ObjectStorage, maxBytes: number) {
    this.#storage = storage;
    this.maxBytes = maxBytes;
    if (!hasTable(storage, TABLE)) return;
    for (const { name, bytes } of run(storage, `SELECT name, bytes FROM ${TABLE}`)) {
      this.sizes.set(name as string, bytes as number);
    }
  }

  get totalBytes(): number {
    return [...this.sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  store(name: string, bytes: number | undefined): void {
    const storage = this.#storage;
    try {
      run(storage, `CREATE TABLE IF NOT EXISTS ${TABLE} (name PRIMARY KEY, bytes) WITHOUT ROWID`);
      if (bytes === undefined) run(storage, `DELETE FROM ${TABLE} WHERE name = ?`, name);
      else run(storage, `INSERT OR REPLACE INTO ${TABLE} VALUES (?, ?)`, name, bytes);
    } catch {
      // The writes that change a size fail in the same storage, and report the reason.
    }
    if (bytes === undefined) this.sizes.delete(name);
    else this.sizes.set(name, bytes);
  }
}
