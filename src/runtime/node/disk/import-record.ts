// Records in the data directory whether Redis's files have been imported. The record is a small
// JSON file, and its name is the state, so that a rename changes the state atomically.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { FoundFiles } from "../../../backup/find.ts";
import { removeSync, renameSync } from "../files/busy-files.ts";
import { isPresent } from "../files/file-errors.ts";
import { DiskFolder } from "./disk-folder.ts";

const STARTED = "redis-import.started";
const DONE = "redis-import.done";

/** The files that an import has read. */
export type Imported = Pick<FoundFiles, "path" | "modifiedAt" | "names">;

export class ImportRecord {
  readonly #disk: DiskFolder;
  readonly #started: string;
  readonly #done: string;

  constructor(folder: string) {
    this.#disk = new DiskFolder(folder);
    this.#started = join(folder, STARTED);
    this.#done = join(folder, DONE);
  }

  /** True if the directory may hold a part of an import. No client has used that data. */
  get isUnfinished(): boolean {
    return isPresent(this.#started) && !this.isDone;
  }

  get isDone(): boolean {
    return isPresent(this.#done);
  }

  /** The files of the finished import. Empty if there is none, or if the record is unreadable. */
  get imported(): Partial<Imported> {
    try {
      return { ...JSON.parse(readFileSync(this.#done, "utf8")) };
    } catch {
      return {};
    }
  }

  /** The path of the record of a finished import. */
  get path(): string {
    return this.#done;
  }

  async start({ path, modifiedAt, names }: Imported): Promise<void> {
    const text = JSON.stringify({ path, modifiedAt, names });
    writeFileSync(this.#started, `${text}\n`, { mode: 0o600 });
    await this.#disk.sync(STARTED);
    await this.#disk.syncNames();
  }

  finish(): Promise<void> {
    renameSync(this.#started, this.#done);
    return this.#disk.syncNames();
  }

  /** Prevents an import at later starts, because the node is about to write the RDB file itself. */
  async forgo(): Promise<void> {
    if (this.isDone) return;
    writeFileSync(this.#done, "{}\n", { mode: 0o600 });
    await this.#disk.syncNames();
  }

  /** Reverts finish(). */
  reopen(): Promise<void> {
    renameSync(this.#done, this.#started);
    return this.#disk.syncNames();
  }

  /** Reverts start(). Call it only when the node is durably empty. */
  cancel(): Promise<void> {
    removeSync(this.#started);
    return this.#disk.syncNames();
  }
}
