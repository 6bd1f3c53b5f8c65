/** Measures a disk with one fsync per write, which is the baseline for group commit. */
import { closeSync, fsyncSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";

/** The size of each write, about that of a short command. */
const WRITE_BYTES = 100;

/** Returns the number of individually synced writes per second to a file in `folder`. */
export function syncsPerSecond(folder: string, runMs: number): number {
  const path = join(folder, "syncs");
  const file = openSync(path, "w");
  const bytes = new Uint8Array(WRITE_BYTES);
  const began = performance.now();
  let syncs = 0;
  while (performance.now() - began < runMs) {
    writeSync(file, bytes);
    fsyncSync(file);
    syncs++;
  }
  const perSecond = (syncs * 1000) / (performance.now() - began);
  closeSync(file);
  rmSync(path);
  return perSecond;
}
