/** Measures the free space of a file system. */
import { execFileSync } from "node:child_process";
import { type StatsFs, statfsSync } from "node:fs";
import { processWide } from "../process-wide.ts";

const FUSE_MAGIC = 0x65735546;
const USUAL_BLOCK_BYTES = 4096;
const PROGRAM_TIMEOUT_MS = 2000;

/** Returns Infinity if the file system reports no size. Throws the errors of statfs(). */
export function freeBytesIn(folder: string): number {
  const stats: StatsFs & { frsize?: number } = statfsSync(folder);
  const { type, blocks, bavail, bsize, frsize } = stats;
  if (blocks === 0) return Number.POSITIVE_INFINITY;
  // Blocks are counted in `frsize`. On virtiofs, `bsize` is a transfer size of 1 MiB.
  if (frsize) return bavail * frsize;
  const mayDiffer = type === FUSE_MAGIC && bsize > USUAL_BLOCK_BYTES;
  return bavail * ((mayDiffer && blockBytesOf(folder)) || bsize);
}

/** Asks `stat` once for `frsize`, which Node.js 20 and 22 do not report. Returns 0 if that fails. */
function blockBytesOf(folder: string): number {
  const known = processWide("block sizes", () => new Map<string, number>());
  if (!known.has(folder)) {
    try {
      const output = execFileSync("stat", ["-f", "-c", "%S", "--", folder], {
        encoding: "latin1",
        stdio: ["ignore", "pipe", "ignore"],
        timeout: PROGRAM_TIMEOUT_MS,
      });
      known.set(folder, Number(output) || 0);
    } catch {
      known.set(folder, 0);
    }
  }
  return known.get(folder)!;
}
