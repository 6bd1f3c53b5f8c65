/**
 * Room that is kept on a disk for the moment when there is no other: what has happened in the table
 * by then must still be written, before writes are refused.
 */
import type { Disk } from "./disk.ts";

const NAME = "reserve";
const PART_BYTES = 1024 * 1024;

export class Reserve {
  readonly #disk: Disk;
  readonly #bytes: number;

  constructor(disk: Disk, bytes: number) {
    this.#disk = disk;
    this.#bytes = bytes;
  }

  /** Whether it is kept, or could be. */
  get fits(): boolean {
    return this.#isKept || this.#disk.freeBytes() > this.#bytes;
  }

  /** Keeps the room, where it is not kept; false: there is none. */
  fill(): boolean {
    if (this.#isKept && this.#disk.size(NAME) === this.#bytes) return true;
    this.release();
    try {
      const file = this.#disk.create(NAME);
      try {
        // Written, since a file may be long without taking any room.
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

  /** Gives the room back; whether there was any. */
  release(): boolean {
    try {
      if (!this.#isKept) return false;
      this.#disk.remove(NAME, true);
      return true;
    } catch {
      return false;
    }
  }

  get #isKept(): boolean {
    return this.#disk.names().includes(NAME);
  }
}
