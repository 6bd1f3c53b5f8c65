/**
 * Implements the Disk interface with the SQLite storage of a Durable Object. Each append is stored
 * in rows keyed by file name and offset. An empty file has one empty row. Workers hold back all
 * output of an object until its earlier writes are durable.
 */
import type { Disk, DiskFile } from "../../store/disk/disk.ts";
import type { ObjectStorage, SqlResult, SqlValue } from "./platform.ts";
import { HELD_BACK, ROW_BYTES, run, transaction } from "./sql.ts";

/** The storage limit of one Durable Object. */
export const STORAGE_BYTES = 10 * 1000 ** 3;

export class SqlDisk implements Disk {
  readonly place = "the storage of the Durable Object";
  /** A constant boot ID. A write that is lost with a machine was never acknowledged. */
  readonly power = "held";
  readonly #storage: ObjectStorage;

  constructor(storage: ObjectStorage) {
    this.#storage = storage;
    run(
      storage,
      "CREATE TABLE IF NOT EXISTS ringlet_files (name, at, bytes, PRIMARY KEY (name, at))",
    );
  }

  names(): readonly string[] {
    return this.#run("SELECT DISTINCT name FROM ringlet_files").map(({ name }) => name as string);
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
    const [last] = this.#run(
      "SELECT at + length(bytes) AS size FROM ringlet_files WHERE name = ? ORDER BY at DESC LIMIT 1",
      name,
    );
    return (last?.size ?? 0) as number;
  }

  read(name: string, offset: number, into: Uint8Array): number {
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
      this.#run("UPDATE ringlet_files SET name = ? WHERE name = ?", to, from);
    });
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
