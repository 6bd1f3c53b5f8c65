/**
 * Implements Persistence with the SQLite storage of a Durable Object. Large values are split across
 * several rows.
 */
import { joined } from "../../codec/concat.ts";
import type { Change, Entry, Persistence, ScanLimits } from "../../store/persistence.ts";
import type { ObjectStorage, SqlResult } from "./platform.ts";
import { HELD_BACK, ROW_BYTES, run, transaction } from "./sql.ts";

export class SqlPersistence implements Persistence {
  readonly #storage: ObjectStorage;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
    run(
      storage,
      "CREATE TABLE IF NOT EXISTS ringlet_entries (key, part, value, PRIMARY KEY (key, part))",
    );
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    const rows = run(
      this.#storage,
      "SELECT key, part, value FROM ringlet_entries WHERE key = ? ORDER BY part",
      key,
    );
    return [...entriesOf(rows)][0]?.value;
  }

  async scan(
    from: Uint8Array,
    to: Uint8Array,
    { entries = Number.POSITIVE_INFINITY, bytes = Number.POSITIVE_INFINITY }: ScanLimits = {},
  ): Promise<readonly Entry[]> {
    const rows = this.#storage.sql.exec(
      "SELECT key, part, value FROM ringlet_entries WHERE key >= ? AND key < ? ORDER BY key, part",
      ...[from, to],
    );
    const found: Entry[] = [];
    let foundBytes = 0;
    for (const entry of entriesOf(rows)) {
      found.push(entry);
      foundBytes += entry.key.length + entry.value.length;
      if (found.length >= entries || foundBytes >= bytes) break;
    }
    return found;
  }

  async write(changes: readonly Change[]): Promise<void> {
    transaction(this.#storage, () => {
      for (const change of changes) this.#make(change);
    });
  }

  #make(change: Change): void {
    const storage = this.#storage;
    if (change.kind === "clear") {
      run(
        storage,
        "DELETE FROM ringlet_entries WHERE key >= ? AND key < ?",
        change.from,
        change.to,
      );
      return;
    }
    const parts = change.kind === "put" ? this.#put(change) : 0;
    run(storage, "DELETE FROM ringlet_entries WHERE key = ? AND part >= ?", change.key, parts);
  }

  /**
   * Writes the parts of a value that have changed, and returns the number of all parts. Rows are
   * updated in place, because deletions and index entries are billed too.
   */
  #put({ key, value }: Entry): number {
    const parts = Math.max(1, Math.ceil(value.length / ROW_BYTES));
    for (let part = 0; part < parts; part++) {
      run(
        this.#storage,
        "INSERT INTO ringlet_entries VALUES (?, ?, ?) ON CONFLICT (key, part) DO UPDATE SET value = excluded.value WHERE value IS NOT excluded.value",
        ...[key, part, value.subarray(part * ROW_BYTES, (part + 1) * ROW_BYTES)],
      );
    }
    return parts;
  }

  readonly sync = HELD_BACK;

  async usedBytes(): Promise<number> {
    return this.#storage.sql.databaseSize;
  }

  async close(): Promise<void> {}
}

/** Reassembles entries from rows that are ordered by key and part. */
function* entriesOf(rows: Iterable<Record<string, SqlResult>>): Generator<Entry> {
  let key: ArrayBuffer | undefined;
  let parts: Uint8Array[] = [];
  for (const row of rows) {
    if (row.part === 0 && key !== undefined) {
      yield { key: new Uint8Array(key), value: joined(parts) };
      parts = [];
    }
    key = row.key as ArrayBuffer;
    parts.push(new Uint8Array(row.value as ArrayBuffer));
  }
  if (key !== undefined) yield { key: new Uint8Array(key), value: joined(parts) };
}
