/**
 * Reserves disk space in a file. When the disk fills up, the file is removed, so that the changes
 * already made in memory can be written before the node refuses writes.
 */
import type { Disk } from "./disk.ts";

const NAME = "reserve";
const PART_BYTES = 1024 * 1024;

export class Reserve {
  readonly #disk: Disk;
  readonly #bytes: number;
  /** The result of the latest fill(), unless the space has been released since. */
  isFilled = false;

  constructor(disk: Disk, bytes: number) {
    this.#disk = disk;
    this.#bytes = bytes;
  }

  /** True if the space is reserved, or could be. */
  get fits(): boolean {
    return this.#isKept || this.#disk.freeBytes() > this.#bytes;
  }

  /**
   * Reserves the space unless it is already reserved. Returns false if there is not enough free
   * space.
   */
  fill(): boolean {
    this.isFilled = this.#fill();
    return this.isFilled;
  }

  #fill(): boolean {
    if (this.#isKept && this.#disk.size(NAME) === this.#bytes) return true;
    this.release();
    try {
      const file = this.#disk.create(NAME);
      try {
        // Write real data, because a sparse file takes no space.
        const part = new Uint8Array(Math.min(PART_BYTES, this.#bytes)).fill(0xff);
        for (let left = this.#bytes; left > 0; left -= part.length) {
          file.append(part.subarray(0, left));
        }
      } finally {
        file.close();
      }
    } catch {
      this.release();
      return false;
    }
    return true;
  }

  /** Frees the reserved space. Returns false if none was reserved. */
  release(): boolean {
    try {
      if (!this.#isKept) return false;
      this.#disk.remove(NAME, true);
      this.isFilled = false;
      return true;
    } catch {
      return false;
    }
  }

  get #isKept(): boolean {
    return this.#disk.names().includes(NAME);
  }
}
