/** The file that changes go to. */
import type { DiskFile } from "./disk.ts";
import { fileName } from "./files.ts";

export class ChangesFile {
  readonly number: number;
  /** What is written to it leaves the node only when it is synced. */
  readonly isSafe: boolean;
  readonly #file: DiskFile;
  #written = 0;
  #synced = 0;
  #syncing: Promise<void> | undefined;
  readonly #syncBefore: () => Promise<void>;

  /**
   * `file`: with `length` bytes in it. `syncBefore`: what is synced before this file is for the
   * first time.
   */
  constructor(
    number: number,
    file: DiskFile,
    length: number,
    isSafe: boolean,
    syncBefore: () => Promise<void> = async () => {},
  ) {
    this.number = number;
    this.#syncBefore = syncBefore;
    this.#file = file;
    this.#written = length;
    this.isSafe = isSafe;
  }

  get name(): string {
    return fileName("changes", this.number);
  }

  /**
   * Whether what is written must be synced before it leaves the node; in any file the beginning
   * must.
   */
  get mustSync(): boolean {
    return this.isSafe || this.#synced === 0;
  }

  /** Its length, and how much of it surely outlives a loss of power. */
  get written(): number {
    return this.#written;
  }

  get synced(): number {
    return this.#synced;
  }

  get isSynced(): boolean {
    return this.#synced === this.#written;
  }

  /** As DiskFile.append(). */
  append(bytes: Uint8Array): void {
    this.#file.append(bytes);
    this.#written += bytes.length;
  }

  /**
   * As DiskFile.sync(); what comes while one is under way is synced by the next, for all who wait.
   */
  async sync(): Promise<void> {
    const wanted = this.#written;
    while (this.#synced < wanted) {
      this.#syncing ??= this.#sync().finally(() => {
        this.#syncing = undefined;
      });
      await this.#syncing;
    }
  }

  async #sync(): Promise<void> {
    if (this.#synced === 0) await this.#syncBefore();
    const written = this.#written;
    await this.#file.sync();
    this.#synced = written;
  }

  close(): void {
    this.#file.close();
  }
}
