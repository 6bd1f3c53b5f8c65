// Records in the data directory whether Redis's files have been imported. The record is a small
// JSON file, and its name is the state, so that a rename changes the state atomically.

import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DiskFolder } from "../disk-folder.ts";

const STARTED = "redis-import.started";
const DONE = "redis-import.done";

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
    return existsSync(this.#started) && !this.isDone;
  }

  get isDone(): boolean {
    return existsSync(this.#done);
  }

  /** When the imported files were last changed, in ms since the epoch. 0 if that is unknown. */
  get modifiedAt(): number {
    try {
      return Number(JSON.parse(readFileSync(this.#done, "utf8")).modifiedAt) || 0;
    } catch {
      return 0;
    }
  }

  async start(path: string, modifiedAt: number): Promise<void> {
    writeFileSync(this.#started, `${JSON.stringify({ path, modifiedAt })}\n`, { mode: 0o600 });
    await this.#disk.sync(STARTED);
    await this.#disk.syncNames();
  }

  finish(): Promise<void> {
    renameSync(this.#started, this.#done);
    return this.#disk.syncNames();
  }

  /** Reverts finish(). */
  reopen(): Promise<void> {
    renameSync(this.#done, this.#started);
    return this.#disk.syncNames();
  }

  /** Reverts start(). Call it only when the node is durably empty. */
  cancel(): Promise<void> {
    rmSync(this.#started);
    return this.#disk.syncNames();
  }
}
