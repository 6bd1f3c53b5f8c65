/**
 * Renames and deletes files, and retries while another program has them open. Virus scanners,
 * indexers and backup programs do that on Windows, and also in the Windows directories that WSL and
 * containers mount. No other module calls these functions of node:fs.
 */

import fs, { type RmOptions } from "node:fs";
import { dirname } from "node:path";
import { sleep } from "../real-time.ts";

export const renameSync = (from: string, to: string): void =>
  whileBusy(from, () => fs.renameSync(from, to));

export const removeSync = (path: string, options?: RmOptions): void =>
  whileBusy(path, () => fs.rmSync(path, options), options?.recursive);

/** Deletes a symbolic link. Some versions of rmSync() refuse a link to a directory. */
export const unlinkSync = (path: string): void => whileBusy(path, () => fs.unlinkSync(path));

export const rename = (from: string, to: string): Promise<void> =>
  whileBusyAsync(from, () => fs.promises.rename(from, to));

export const remove = (path: string, options?: RmOptions): Promise<void> =>
  whileBusyAsync(path, () => fs.promises.rm(path, options), options?.recursive);

/** Deletes a directory, and rejects unless it is empty. */
export const removeEmpty = (path: string): Promise<void> =>
  whileBusyAsync(path, () => fs.promises.rmdir(path));

/**
 * Repeats an operation on `path` while the file is busy, and blocks the thread between attempts.
 * Throws the last error. `isTree` is true if the operation deletes a directory with its contents.
 */
export function whileBusy<T>(path: string, operation: () => T, isTree = false): T {
  for (let attempt = 0; ; attempt++) {
    try {
      return operation();
    } catch (error) {
      if (!shouldRetry(error, attempt, path, isTree)) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs(attempt));
    }
  }
}

async function whileBusyAsync(path: string, operation: () => Promise<void>, isTree = false) {
  for (let attempt = 0; ; attempt++) {
    try {
      return await operation();
    } catch (error) {
      if (!shouldRetry(error, attempt, path, isTree)) throw error;
      await sleep(pauseMs(attempt));
    }
  }
}

const BUSY: ReadonlySet<string> = new Set(["EBUSY", "EPERM", "EACCES"]);
const MAX_PAUSE_MS = 100;
/** The retries take about 10 s on Windows, and 2 s elsewhere, where most refusals are permanent. */
const MAX_RETRIES = { windows: 106, other: 26 } as const;

const pauseMs = (attempt: number): number => Math.min(2 ** attempt, MAX_PAUSE_MS);

function shouldRetry(error: unknown, attempt: number, path: string, isTree: boolean): boolean {
  const { code = "" } = error as NodeJS.ErrnoException;
  // On Windows, a deleted file stays in its directory until every program has closed it.
  const isBusy = BUSY.has(code) || (isTree && code === "ENOTEMPTY");
  const most = process.platform === "win32" ? MAX_RETRIES.windows : MAX_RETRIES.other;
  return isBusy && attempt < most && isWritable(dirname(path));
}

/** A refusal in a directory that this user cannot write to is permanent. */
function isWritable(folder: string): boolean {
  try {
    fs.accessSync(folder, fs.constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
