/**
 * Implements the Disk interface with the SQLite storage of a Durable Object. Each append is stored
 * in rows keyed by file name and offset. An empty file has one empty row. The single file of the
 * table has cheaper rows (sql-log.ts). Workers hold back all output of an object until its earlier
 * writes are durable.
 */
import type { DiskFile } from "../../store/disk/disk.ts";
import { DRAFT_END, fileName, persistedFiles } from "../../store/disk/files.ts";
import { SINGLE_FILE, type SingleFileDisk } from "../../store/disk/single-file.ts";
import { OBJECT_ADVICE } from "./advice.ts";
import type { ObjectStorage, SqlResult, SqlValue } from "./platform.ts";
import { HELD_BACK, ROW_BYTES, run, transaction } from "./sql.ts";
import { SqlLog } from "./sql-log.ts";

/** The storage limit of one Durable Object. */
export const STORAGE_BYTES = 10 * 1000 ** 3;

/**
 * A file that is stored with the single file, and hidden from this release. Releases that do not
 * read the manifest cannot load it, and so do not mistake the object for an empty one.
 */
const GUARD = fileName("table", 99_999_999);

const CREATE_TABLE =
  "CREATE TABLE IF NOT EXISTS ringlet_files (name, at, bytes, PRIMARY KEY (name, at))";

export class SqlDisk implements SingleFileDisk {
  readonly place = "the storage of the Durable Object";
  readonly advice = OBJECT_ADVICE;
  /** A constant boot ID. A write that is lost with a machine was never acknowledged. */
  readonly power = "held";
  readonly #storage: ObjectStorage;
  readonly #log: SqlLog;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
    run(storage, CREATE_TABLE);
    this.#log = new SqlLog(storage);
  }

  appendToSingleFile(bytes: Uint8Array): void {
    this.#log.append(bytes);
  }

  replaceSingleFile(write: (append: (bytes: Uint8Array) => void) => void): void {
    this.#log.replace((append) => {
      write(append);
      if (this.#log.exists) return;
      this.#dropTableFiles();
      this.replace(GUARD, new TextEncoder().encode("see ringlet_log\n"));
    });
  }

  /**
   * Removes the separate table and changes files. They can have a million rows, so the other files
   * are moved to a new SQL table rather than those rows being deleted one by one.
   */
  #dropTableFiles(): void {
    const names = this.names();
    if (persistedFiles(names).length === 0) return;
    this.#run("ALTER TABLE ringlet_files RENAME TO ringlet_old_files");
    this.#run(CREATE_TABLE);
    for (const name of names) {
      if (persistedFiles([name]).length !== 0 || name.endsWith(DRAFT_END)) continue;
      this.#run("INSERT INTO ringlet_files SELECT * FROM ringlet_old_files WHERE name = ?", name);
    }
    this.#run("DROP TABLE ringlet_old_files");
  }

  replace(name: string, bytes: Uint8Array): void {
    transaction(this.#storage, () => {
      this.remove(name);
      this.open(name).append(bytes);
    });
  }

  /** Frees the memory that reading the single file has used. */
  finishReading(): void {
    this.#log.finishReading();
  }

  names(): readonly string[] {
    const rows = this.#run("SELECT DISTINCT name FROM ringlet_files WHERE name != ?", GUARD);
    const names = new Set(rows.map(({ name }) => name as string));
    return [...(this.#log.exists ? names.add(SINGLE_FILE) : names)];
  }

  create(name: string): DiskFile {
    this.#run("INSERT INTO ringlet_files VALUES (?, 0, ?)", name, new Uint8Array());
    return this.open(name);
  }

  open(name: string): DiskFile {
    let length = this.size(name);
    return {
      append: (bytes) => {
        transaction(this.#storage, () => {
          for (let at = 0; at < bytes.length; at += ROW_BYTES) {
            const part = bytes.subarray(at, at + ROW_BYTES);
            this.#run(
              "INSERT OR REPLACE INTO ringlet_files VALUES (?, ?, ?)",
              name,
              length + at,
              part,
            );
          }
        });
        length += bytes.length;
      },
      sync: HELD_BACK,
      close: () => {},
    };
  }

  size(name: string): number {
    if (this.#isLog(name)) return this.#log.size;
    const [last] = this.#run(
      "SELECT at + length(bytes) AS size FROM ringlet_files WHERE name = ? ORDER BY at DESC LIMIT 1",
      name,
    );
    return (last?.size ?? 0) as number;
  }

  read(name: string, offset: number, into: Uint8Array): number {
    if (this.#isLog(name)) return this.#log.read(offset, into);
    const rows = this.#run(
      "SELECT at, bytes FROM ringlet_files WHERE name = ?1 AND at < ?3 AND at >= (SELECT max(at) FROM ringlet_files WHERE name = ?1 AND at <= ?2) ORDER BY at",
      ...[name, offset, offset + into.length],
    );
    let length = 0;
    for (const { at, bytes } of rows) {
      const from = Math.max(0, offset - (at as number));
      const part = new Uint8Array(bytes as ArrayBuffer).subarray(from, from + into.length - length);
      into.set(part, length);
      length += part.length;
    }
    return length;
  }

  rename(from: string, to: string): void {
    transaction(this.#storage, () => {
      this.remove(to);
      if (this.#isLog(from)) this.#moveLog(to);
      else this.#run("UPDATE ringlet_files SET name = ? WHERE name = ?", to, from);
    });
  }

  /** Turns the single file into an ordinary file. */
  #moveLog(name: string): void {
    const file = this.create(name);
    const part = new Uint8Array(ROW_BYTES);
    for (let at = 0; at < this.#log.size; at += ROW_BYTES) {
      file.append(part.subarray(0, this.#log.read(at, part)));
    }
    this.#log.remove();
  }

  #isLog(name: string): boolean {
    return name === SINGLE_FILE && this.#log.exists;
  }

  remove(name: string): void {
    this.#run("DELETE FROM ringlet_files WHERE name = ?", name);
  }

  readonly sync = HELD_BACK;
  readonly syncNames = HELD_BACK;

  freeBytes(): number {
    return STORAGE_BYTES - this.#storage.sql.databaseSize;
  }

  #run(query: string, ...values: readonly SqlValue[]): Record<string, SqlResult>[] {
    return run(this.#storage, query, ...values);
  }
}
