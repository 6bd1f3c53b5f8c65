// The disk of a member: a file system of its own, which can be slow, hung or full.
import { mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { appendFile, statfs } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { sh } from "./shell.ts";

const SIZE = "4g";
/** The free space that remains when the volume shrinks, so that a concurrent write still fits. */
const SHRINK_MARGIN_BYTES = 32 * 1024 * 1024;
const REFILL_MS = 250;

export class Volume {
  readonly dataFolder: string;
  /** The file that faulty-disk.cjs reads. */
  readonly faultFile: string;
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
    this.dataFolder = join(path, "data");
    this.faultFile = `${path}.fault`;
  }

  async mount(): Promise<void> {
    mkdirSync(this.#path);
    await sh(`mount -t tmpfs -o size=${SIZE} tmpfs '${this.#path}'`);
  }

  unmount(): Promise<unknown> {
    return sh(`umount --lazy '${this.#path}'`);
  }

  /** Delays each sync by some ms, or makes the disk hang. Returns the repair. */
  delay(fault: number | "syncs hang" | "writes hang"): () => void {
    writeFileSync(`${this.faultFile}.new`, `${fault}`);
    renameSync(`${this.faultFile}.new`, this.faultFile);
    return () => rmSync(this.faultFile);
  }

  /** Takes all free space, and all that the member frees later. Resolves to the repair. */
  async fill(): Promise<() => Promise<void>> {
    const { blocks, bfree, bsize } = await statfs(this.#path);
    await this.#resize((blocks - bfree) * bsize + SHRINK_MARGIN_BYTES);
    const filler = join(this.#path, "filler");
    const takeFreeSpace = async () => {
      const free = (await statfs(this.#path)).bavail * bsize;
      await appendFile(filler, Buffer.alloc(free)).catch((error) => {
        if (error.code !== "ENOSPC") throw error;
      });
    };
    await takeFreeSpace();
    let isRepaired = false;
    const refilling = (async () => {
      for (; !isRepaired; await sleep(REFILL_MS)) await takeFreeSpace();
    })();
    return async () => {
      isRepaired = true;
      await refilling;
      rmSync(filler);
      await this.#resize(SIZE);
    };
  }

  #resize(size: number | string): Promise<unknown> {
    return sh(`mount --options-mode ignore -o remount,size=${size} '${this.#path}'`);
  }
}
