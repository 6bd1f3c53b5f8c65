/**
 * Replaces all data files of a directory, so that a failure or a crash at any step leaves either the
 * old files or the new ones. The directories in strict-conversion/ show the step:
 *
 *   new/            The new files are being written. Some old files may have moved to old/.
 *   incoming/       All old files are in old/. The new ones move into place, and the node starts.
 *   only old/       The node has started, and may have accepted writes.
 *
 * The caller must hold the lock of the directory.
 */
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { removeSync, renameSync } from "../files/busy-files.ts";
import { isPresent } from "../files/file-errors.ts";
import { DiskFolder } from "./disk-folder.ts";

const WORK = "strict-conversion";
const DATA_FILES =
  /^(table-|changes-|strict-(?!conversion$)|manifest|reserve$|ringlet\.(mdb|records))/;

export class Replacement {
  /** The directory into which the caller writes the new files. */
  readonly draft: string;
  readonly #folder: string;
  #isInstalled = false;

  constructor(folder: string) {
    this.#folder = folder;
    this.draft = pathsOf(folder).draft;
  }

  /** Moves the old files aside, and the new ones into their place. Only the first call does so. */
  async install(): Promise<void> {
    if (this.#isInstalled) return;
    this.#isInstalled = true;
    const { work, draft, incoming, old } = pathsOf(this.#folder);
    // Another process may have opened the directory since, and removed the draft.
    readdirSync(draft);
    mkdirSync(old, { mode: 0o700 });
    await sync(work);
    await move(this.#folder, old);
    renameSync(draft, incoming);
    await sync(work);
    await move(incoming, this.#folder);
  }

  /** Makes a later start keep the new files. */
  async commit(): Promise<void> {
    const { work, incoming } = pathsOf(this.#folder);
    if (!isPresent(incoming)) return;
    removeSync(incoming, { recursive: true });
    await sync(work);
  }

  /** Restores the old files, also after commit(). */
  async undo(): Promise<void> {
    const { work, draft, incoming, old } = pathsOf(this.#folder);
    if (isPresent(old) && !isPresent(draft)) {
      mkdirSync(incoming, { recursive: true });
      await sync(work);
    }
    await finishReplacement(this.#folder);
  }
}

/** Returns true if a replacement has begun in the directory, and has not been finished. */
export const hasReplacement = (folder: string): boolean => isPresent(pathsOf(folder).work);

/** Deletes the old files of a replacement that has been committed, and otherwise restores them. */
export async function finishReplacement(folder: string): Promise<void> {
  if (!hasReplacement(folder)) return;
  const { work, draft, incoming, old } = pathsOf(folder);
  if (isPresent(incoming)) {
    for (const name of dataFilesIn(folder)) removeSync(join(folder, name));
    await sync(folder);
    renameSync(incoming, draft);
    await sync(work);
  }
  if (isPresent(draft) && isPresent(old)) await move(old, folder);
  removeSync(work, { recursive: true });
}

function pathsOf(folder: string) {
  const work = join(folder, WORK);
  return {
    work,
    draft: join(work, "new"),
    incoming: join(work, "incoming"),
    old: join(work, "old"),
  };
}

const dataFilesIn = (folder: string): string[] =>
  readdirSync(folder).filter((name) => DATA_FILES.test(name));

const sync = (folder: string): Promise<void> => new DiskFolder(folder).syncNames();

async function move(from: string, to: string): Promise<void> {
  for (const name of dataFilesIn(from)) renameSync(join(from, name), join(to, name));
  await sync(to);
  await sync(from);
}
