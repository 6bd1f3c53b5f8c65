/**
 * Stores one file in the SQLite storage of a Durable Object, so that an append writes one row.
 * Cloudflare bills each row that is written or deleted, and each entry of an index.
 *
 * The table has an integer key and no index. A short append extends the last row. When the file is
 * replaced, its generation increases, and its rows are overwritten later instead of being deleted.
 * The file consists of the rows with the highest generation. A part that is missing reads as zeros,
 * which the checksums of the file's entries reveal.
 */
import { concat } from "../../codec/concat.ts";
import type { ObjectStorage } from "./platform.ts";
import { hasTable, ROW_BYTES, run, transaction } from "./sql.ts";

/** The size up to which the last row is extended. Each append writes that row again. */
const TAIL_BYTES = 16 * 1024;
/** The ID of an empty row that records the file's length, so that missing last rows are noticed. */
const LENGTH_ROW = 0;
/** The minimum number of appends between two writes of that row. */
const APPENDS_PER_LENGTH = 64;

/** A row's ID, and the range of the file that it holds. */
interface Row {
  readonly id: number;
  readonly start: number;
  readonly stop: number;
  /** The number of appends to the file when the row was written. */
  readonly appends: number;
}

const NO_ROW: Row = { id: LENGTH_ROW, start: 0, stop: 0, appends: 0 };
const NO_BYTES = new Uint8Array();

export class SqlLog {
  readonly #storage: ObjectStorage;
  /** 0 if there is no file. */
  #generation = 0;
  /** The rows that hold data, in order. */
  #rows: Row[] = [];
  #lengthRow = NO_ROW;
  /** The contents of the rows that were last read or extended, by ID. */
  #cached = new Map<number, Uint8Array>();

  /** Throws RingletError DISK_FAILED. */
  constructor(storage: ObjectStorage) {
    this.#storage = storage;
    if (!hasTable(storage, "ringlet_log")) return;
    const rows = run(
      storage,
      "SELECT id, generation, start, stop, appends FROM ringlet_log WHERE generation = (SELECT max(generation) FROM ringlet_log) ORDER BY id",
    ) as unknown as (Row & { readonly generation: number })[];
    this.#generation = rows[0]?.generation ?? 0;
    if (rows[0]?.id === LENGTH_ROW) this.#lengthRow = rows.shift()!;
    this.#rows = rows;
  }

  get exists(): boolean {
    return this.#generation !== 0;
  }

  get size(): number {
    return Math.max(this.#rows.at(-1)?.stop ?? 0, this.#lengthRow.stop);
  }

  /** See Disk.read(). */
  read(offset: number, into: Uint8Array): number {
    const end = Math.min(this.size, offset + into.length);
    const rows = this.#rows.filter(({ start, stop }) => stop > offset && start < end);
    this.#load(rows);
    into.fill(0);
    for (const row of rows) {
      const from = Math.max(offset, row.start);
      const to = Math.min(end, row.stop);
      const bytes = this.#cached.get(row.id)!;
      into.set(bytes.subarray(from - row.start, to - row.start), from - offset);
    }
    return Math.max(0, end - offset);
  }

  /** Frees the memory that read() has used. */
  finishReading(): void {
    this.#cached.clear();
  }

  /** Appends all of the bytes, or none of them. Throws RingletError DISK_FULL or DISK_FAILED. */
  append(bytes: Uint8Array): void {
    const last = this.#rows.at(-1)!;
    const appends = last.appends + 1;
    const stop = last.stop + bytes.length;
    // Only a new row updates the length row, so a row that it does not cover must not fill up.
    const isCovered = last.id === 1 || this.#lengthRow.stop > last.start;
    const isLengthDue = appends - this.#lengthRow.appends >= APPENDS_PER_LENGTH;
    if (stop - last.start <= TAIL_BYTES && (isCovered || !isLengthDue)) {
      const row = { id: last.id, start: last.start, stop, appends };
      this.#load([last]);
      const extended = concat([this.#cached.get(last.id)!, bytes]);
      this.#put(this.#generation, row, extended);
      this.#rows[this.#rows.length - 1] = row;
      this.#cached.set(row.id, extended);
      return;
    }
    const added: Row[] = [];
    let lengthRow = this.#lengthRow;
    transaction(this.#storage, () => {
      for (let at = 0; at < bytes.length; at += ROW_BYTES) {
        const part = bytes.subarray(at, at + ROW_BYTES);
        added.push(this.#putAfter(added.at(-1) ?? last, this.#generation, appends, part));
      }
      if (!isLengthDue) return;
      lengthRow = { id: LENGTH_ROW, start: stop, stop, appends };
      this.#put(this.#generation, lengthRow, NO_BYTES);
    });
    this.#rows.push(...added);
    this.#lengthRow = lengthRow;
  }

  /**
   * Replaces the file with the bytes that `write` appends, in one transaction with all other SQL
   * that `write` runs. Throws RingletError DISK_FULL or DISK_FAILED, and the errors of `write`.
   */
  replace(write: (append: (bytes: Uint8Array) => void) => void): void {
    const storage = this.#storage;
    const generation = this.#generation + 1;
    const rows: Row[] = [];
    let parts: Uint8Array[] = [];
    let length = 0;
    const putParts = () => {
      rows.push(this.#putAfter(rows.at(-1) ?? NO_ROW, generation, 0, concat(parts)));
      parts = [];
      length = 0;
    };
    const append = (bytes: Uint8Array) => {
      for (let at = 0; at < bytes.length;) {
        if (length === ROW_BYTES) putParts();
        const part = bytes.slice(at, at + ROW_BYTES - length);
        parts.push(part);
        length += part.length;
        at += part.length;
      }
    };
    transaction(storage, () => {
      run(
        storage,
        "CREATE TABLE IF NOT EXISTS ringlet_log (id INTEGER PRIMARY KEY, generation, start, stop, appends, bytes)",
      );
      write(append);
      putParts();
      // Keep the old rows that the new file is likely to reach, and free the others.
      const reach = 2 * rows.at(-1)!.stop + ROW_BYTES;
      run(
        storage,
        "DELETE FROM ringlet_log WHERE id > ? AND (generation < ? OR stop > ?)",
        ...[rows.length, this.#generation, reach],
      );
    });
    this.#generation = generation;
    this.#rows = rows;
    this.#lengthRow = NO_ROW;
    this.#cached.clear();
  }

  /** Removes the file. Throws RingletError DISK_FAILED. */
  remove(): void {
    run(this.#storage, "DROP TABLE IF EXISTS ringlet_log");
    this.#generation = 0;
    this.#rows = [];
    this.#lengthRow = NO_ROW;
  }

  #putAfter(before: Row, generation: number, appends: number, bytes: Uint8Array): Row {
    const row = {
      id: before.id + 1,
      start: before.stop,
      stop: before.stop + bytes.length,
      appends,
    };
    this.#put(generation, row, bytes);
    return row;
  }

  #put(generation: number, { id, start, stop, appends }: Row, bytes: Uint8Array): void {
    run(
      this.#storage,
      "INSERT OR REPLACE INTO ringlet_log VALUES (?, ?, ?, ?, ?, ?)",
      ...[id, generation, start, stop, appends, bytes],
    );
  }

  /** Makes the cache hold exactly the contents of `rows`, which must be consecutive. */
  #load(rows: readonly Row[]): void {
    const cached = new Map(rows.map(({ id }) => [id, this.#cached.get(id) ?? NO_BYTES]));
    const missing = rows.filter(({ id }) => !this.#cached.has(id));
    if (missing.length !== 0) {
      const query = "SELECT id, bytes FROM ringlet_log WHERE id BETWEEN ? AND ?";
      for (const { id, bytes } of run(this.#storage, query, missing[0]!.id, missing.at(-1)!.id)) {
        if (bytes instanceof ArrayBuffer) cached.set(id as number, new Uint8Array(bytes));
      }
    }
    this.#cached = cached;
  }
}
