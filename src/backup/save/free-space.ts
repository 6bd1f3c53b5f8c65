// Stops a save or download before it takes the last disk space, which the node needs to log writes.

import { statSync } from "node:fs";
import { RdbError } from "../../rdb/rdb-error.ts";
import { DiskFolder } from "../../runtime/node/disk/disk-folder.ts";

/** A save leaves this much space free, or this share of the free space if that is less. */
const MARGIN_BYTES = 64 * 1024 * 1024;
const MARGIN_SHARE = 0.25;

export class FreeSpace {
  /** Undefined if the files are not on the disk of the data directory. */
  readonly #disk: DiskFolder | undefined;
  readonly #marginBytes: number;

  /** `folder` receives the files. `dataFolder` is "" without persistence. */
  constructor(folder: string, dataFolder: string) {
    const isShared = dataFolder !== "" && statSync(folder).dev === statSync(dataFolder).dev;
    this.#disk = isShared ? new DiskFolder(folder) : undefined;
    this.#marginBytes = Math.min(MARGIN_BYTES, (this.#disk?.freeBytes() ?? 0) * MARGIN_SHARE);
  }

  /** Throws RdbError DISK_FAILED unless `bytes` more can be written. */
  require(bytes: number): void {
    // Some network file systems always report no free space.
    if (this.#marginBytes === 0 || this.#disk!.freeBytes() - bytes >= this.#marginBytes) return;
    throw new RdbError(
      "DISK_FAILED",
      `the disk is almost full, and the node needs the remaining space to log writes. Make sure that ${this.#disk!.place} has free space for twice the size of the file`,
    );
  }

  /** True if other writes have used half of the margin, so that a finished file must be deleted. */
  get isExhausted(): boolean {
    try {
      return this.#marginBytes > 0 && this.#disk!.freeBytes() < this.#marginBytes / 2;
    } catch {
      return false;
    }
  }
}
