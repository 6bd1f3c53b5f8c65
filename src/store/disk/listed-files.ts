/**
 * Has the manifest say which files of a table there are, and how much of each surely outlives a
 * loss of power.
 */
import type { ChangesFile } from "./changes-file.ts";
import type { Disk } from "./disk.ts";
import { type PersistedFile, persistedFiles } from "./files.ts";
import { Manifest } from "./manifest.ts";

export class ListedFiles {
  readonly #disk: Disk;
  readonly #manifest: Manifest;
  readonly #hasElements: boolean;
  /** Files that nothing is written to any more, with what surely stays of them. */
  readonly #done = new Map<string, PersistedFile & { readonly bytes: number }>();
  #notedBytes = 0;
  /** The ring format for the next save(). If undefined, the manifest retains its value. */
  ringFormat: number | undefined;

  /**
   * With what is there, all of which must be synced before save() is called. `hasElements`: see
   * TableContents.
   */
  constructor(disk: Disk, hasElements: boolean) {
    this.#disk = disk;
    this.#hasElements = hasElements;
    this.#manifest = new Manifest(disk);
    const files = persistedFiles(disk.names());
    for (const file of files) this.done(file, disk.size(file.name));
    const table = files.findLast(({ kind }) => kind === "table");
    if (table !== undefined) this.forgetBefore(table.number);
  }

  /** Nothing more is written to a file, of which so many bytes are safe. */
  done(file: PersistedFile, bytes: number): void {
    this.#done.set(file.name, { ...file, bytes });
  }

  /** Files with lower numbers are needed no more. */
  forgetBefore(number: number): void {
    for (const file of this.#done.values()) {
      if (file.number < number) this.#done.delete(file.name);
    }
  }

  /**
   * Resolves when the manifest says so, beside what is written to now. Rejects with RingletError
   * DISK_FULL, DISK_FAILED.
   */
  async save(changes: ChangesFile): Promise<void> {
    const files = Object.fromEntries(
      [...this.#done.values()].map(({ name, bytes }) => [name, bytes]),
    );
    this.#notedBytes = changes.synced;
    const table = {
      files: { ...files, [changes.name]: changes.synced },
      power: this.#disk.power,
      ...(this.#hasElements && { hasElements: true }),
    };
    const { ringFormat } = this;
    await this.#manifest.save({ table, ...(ringFormat !== undefined && { ringFormat }) });
  }

  /** Notes how long the changes are by now; to be called now and then. */
  note(changes: ChangesFile): void {
    const { name, written, synced } = changes;
    if (written === this.#notedBytes) return;
    this.#notedBytes = written;
    // What cannot be saved now stays as it was said last, which is true still.
    if (this.#manifest.isLong) this.save(changes).catch(() => {});
    else this.#manifest.note({ name, written, synced });
  }

  close(): void {
    this.#manifest.close();
  }
}
