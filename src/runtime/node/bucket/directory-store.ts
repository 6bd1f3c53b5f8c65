// An object store in a directory, with one file per object.
//
// The first request creates the directory, but not its parent, so that a mistyped path is an error.
// It also gives the directory a random id. From then on, a directory without that id is an error and
// never an empty bucket, because it has been deleted, unmounted or replaced.
//
// An object is written and synced in .tmp/, and then gets its name from link(), which fails if the
// name exists, or from rename().

import { randomUUID } from "node:crypto";
import { promises as fs } from "node:fs";
import { dirname, join } from "node:path";
import { messageOf, RingletError } from "../../../base/errors.ts";
import type {
  ListedObject,
  ListOptions,
  ObjectStore,
  RequestOptions,
} from "../../../bucket/object-store.ts";
import { remove, removeEmpty, rename } from "../files/busy-files.ts";
import { FREE_DESCRIPTORS, isOutOfDescriptors } from "../files/file-errors.ts";
import { realNow } from "../real-time.ts";
import type { DirectoryLocation } from "./bucket-options.ts";
import { abandoned, checkObjectName, isObjectName, plain, tooLarge, within } from "./objects.ts";

export class DirectoryStore implements ObjectStore {
  readonly url: string;
  readonly #root: string;
  readonly #mustExist: boolean;
  /** The directory's id. It is undefined for a copy without one that was opened with `mustExist`. */
  #id: Promise<string | undefined> | undefined;

  constructor({ url, path }: DirectoryLocation, mustExist: boolean) {
    this.url = url;
    this.#root = path;
    this.#mustExist = mustExist;
  }

  create(name: string, body: Uint8Array, options?: RequestOptions): Promise<boolean> {
    return this.#change(name, options, (path) => this.#write(path, body, this.#link));
  }

  async put(name: string, body: Uint8Array, options?: RequestOptions): Promise<void> {
    await this.#change(name, options, (path) => this.#write(path, body, rename));
  }

  async get(name: string, options?: RequestOptions): Promise<Uint8Array | undefined> {
    checkObjectName(name);
    return this.#request(options, async () => {
      try {
        return plain(await fs.readFile(join(this.#root, name)));
      } catch (error) {
        if (codeOf(error) === "ERR_FS_FILE_TOO_LARGE") throw tooLarge(name, this.url);
        if (codeOf(error) === "ENOENT") return undefined;
        throw error;
      }
    });
  }

  async list(prefix: string, options: ListOptions = {}): Promise<readonly ListedObject[]> {
    checkObjectName(`${prefix}x`);
    const { after = "", limit = Infinity } = options;
    return this.#request(options, async () => {
      const found: ListedObject[] = [];
      const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
      await this.#listFolder(folder, { prefix, after, limit, found });
      return found;
    });
  }

  delete(name: string, options?: RequestOptions): Promise<void> {
    return this.#change(name, options, async (path) => {
      await remove(path, { force: true });
      // Deletions must reach the disk in order, because a manifest is deleted before its parts.
      await syncDirectory(dirname(path));
      // Each snapshot has its own directory. This fails unless the directory is empty.
      if (name.split("/").length > 2) await removeEmpty(dirname(path)).catch(() => {});
    });
  }

  /** Runs a request that changes the file of an object, unless the directory has been replaced. */
  async #change<T>(
    name: string,
    options: RequestOptions | undefined,
    work: (path: string) => Promise<T>,
  ): Promise<T> {
    checkObjectName(name);
    return this.#request(options, async () => {
      await this.#checkId();
      return work(join(this.#root, name));
    });
  }

  /** Runs a request with a timeout. Its result counts only if the directory is still the same. */
  async #request<T>(options: RequestOptions | undefined, work: () => Promise<T>): Promise<T> {
    const signal = options?.signal;
    const run = async (): Promise<T> => {
      this.#id ??= this.#open().catch((error) => {
        this.#id = undefined;
        throw error;
      });
      await this.#id;
      try {
        return await work();
      } finally {
        await this.#checkId();
      }
    };
    // A network file system can hang.
    const late = () => new Error(`no reply within ${TIMEOUT_MS / 1000} s`);
    try {
      signal?.throwIfAborted();
      return await within(TIMEOUT_MS, run(), late, signal);
    } catch (error) {
      throw signal?.aborted ? abandoned(this.url) : this.#explain(error);
    }
  }

  async #open(): Promise<string | undefined> {
    const root = this.#root;
    if (!this.#mustExist) {
      await fs.mkdir(root, { mode: 0o700 }).catch(ignore("EEXIST", "ENOENT", "ENOTDIR"));
    }
    const stat = await fs.stat(root).catch(ignore("ENOENT", "ENOTDIR"));
    if (stat === undefined) {
      throw this.#missing(
        this.#mustExist
          ? "does not exist. Check the path, and that its volume is mounted."
          : `cannot be created, because there is no directory ${dirname(root)}. Check the path, or create that directory.`,
      );
    }
    if (!stat.isDirectory()) throw this.#missing("is a file. Give the path of a directory.");
    if (this.#mustExist) return this.#readId();
    if ((await this.#readId()) === undefined) {
      await this.#write(join(root, ID_FILE), Buffer.from(randomUUID()), this.#link);
      // The parent may allow us to create a directory, but not to read it.
      await syncDirectory(dirname(root)).catch(ignore("EACCES"));
    }
    await this.#removeLeftovers().catch(() => {});
    return this.#readId();
  }

  #readId(): Promise<string | undefined> {
    return fs.readFile(join(this.#root, ID_FILE), "utf8").catch(ignore("ENOENT", "ENOTDIR"));
  }

  async #checkId(): Promise<void> {
    const id = await this.#id;
    const isSame =
      id === undefined
        ? (await fs.stat(this.#root).catch(ignore("ENOENT")))?.isDirectory()
        : id === (await this.#readId());
    if (isSame) return;
    throw this.#missing(
      "has been deleted, unmounted or replaced while it was in use. Put the original directory back.",
    );
  }

  /** Removes the temporary files of crashed processes. */
  async #removeLeftovers(): Promise<void> {
    const folder = join(this.#root, TEMPORARY_FOLDER);
    for (const name of await fs.readdir(folder)) {
      // The path may name somebody else's directory by mistake.
      if (!TEMPORARY_NAME.test(name)) continue;
      const path = join(folder, name);
      const stat = await fs.stat(path).catch(ignore("ENOENT"));
      if (stat && realNow() - stat.mtimeMs > LEFTOVER_AGE_MS) await remove(path, { force: true });
    }
  }

  async #write<T>(
    path: string,
    body: Uint8Array,
    publish: (from: string, to: string) => Promise<T>,
  ): Promise<T> {
    const temporary = join(this.#root, TEMPORARY_FOLDER, randomUUID());
    const file = await this.#withFolders(temporary, () => fs.open(temporary, "wx"));
    try {
      try {
        await file.writeFile(body);
        await file.sync();
      } finally {
        await file.close();
      }
      const result = await this.#withFolders(path, () => publish(temporary, path));
      // An existing object is synced too, because an attempt that failed here may have created it.
      await Promise.all([this.#root, ...this.#foldersOf(path)].map(syncDirectory));
      return result;
    } finally {
      await remove(temporary, { force: true }).catch(() => {});
    }
  }

  /** Returns false if `to` exists. */
  readonly #link = async (from: string, to: string): Promise<boolean> => {
    try {
      await fs.link(from, to);
      return true;
    } catch (error) {
      const code = codeOf(error);
      if (code === "EEXIST") return false;
      if (!NO_HARD_LINKS.has(code) || isBusy(code)) throw error;
      throw new RingletError(
        "BUCKET_UNSUPPORTED",
        `The file system of ${this.url} cannot create hard links (${code}), which prevent two writers. Use a directory on another file system, such as ext4, APFS, NTFS or NFS, or an s3:// URL.`,
      );
    }
  };

  /** Runs `work`, and creates the missing directories of `path` for it, but never the root. */
  async #withFolders<T>(path: string, work: () => Promise<T>): Promise<T> {
    // Another process may remove an empty directory again before `work` has used it.
    for (let attempt = 1; ; attempt++) {
      try {
        return await work();
      } catch (error) {
        if (codeOf(error) !== "ENOENT" || attempt === 3) throw error;
      }
      for (const folder of this.#foldersOf(path)) {
        await fs.mkdir(folder).catch(ignore("EEXIST"));
      }
    }
  }

  /** Returns the directories between the root and a file, outermost first. */
  #foldersOf(path: string): string[] {
    const folder = dirname(path);
    return folder.length <= this.#root.length ? [] : [...this.#foldersOf(folder), folder];
  }

  /** Adds the matching objects in `folder`, which is empty or ends with a slash, in order. */
  async #listFolder(folder: string, listing: Listing): Promise<void> {
    const { prefix, after, limit, found } = listing;
    const matches = (name: string) =>
      (name > after || (isFolder(name) && after.startsWith(name))) && name.startsWith(prefix);
    // The folder is read again if its first names have turned out to hold too few objects.
    for (let done = ""; found.length < limit;) {
      const most = limit - found.length;
      const names = await this.#firstNames(folder, most, (name) => name > done && matches(name));
      for (let at = 0; at < names.length && found.length < limit;) {
        const batch = names.slice(at, at + Math.min(STATS_AT_ONCE, limit - found.length));
        const folderAt = batch.findIndex(isFolder);
        if (folderAt === 0) {
          await this.#listFolder(names[at++]!, listing);
          continue;
        }
        const files = folderAt === -1 ? batch : batch.slice(0, folderAt);
        at += files.length;
        const stats = await Promise.all(
          files.map((name) => fs.stat(join(this.#root, name)).catch(ignore("ENOENT"))),
        );
        for (const [i, stat] of stats.entries()) {
          if (stat?.isFile()) found.push({ name: files[i]!, bytes: stat.size });
        }
      }
      if (names.length < most) return;
      done = names.at(-1)!;
    }
  }

  /**
   * Returns the first `most` wanted names in a folder, with a slash after each directory. The folder
   * is read in portions, because a long log has millions of files.
   */
  async #firstNames(
    folder: string,
    most: number,
    isWanted: (name: string) => boolean,
  ): Promise<string[]> {
    const names: string[] = [];
    let bound: string | undefined;
    const read = async () => {
      const entries = await fs.opendir(join(this.#root, folder), { bufferSize: ENTRIES_AT_ONCE });
      for await (const entry of entries) {
        const name = folder + entry.name + (entry.isDirectory() ? "/" : "");
        if (bound !== undefined && name > bound) continue;
        if (!isWanted(name) || !isObjectName(entry.name)) continue;
        if (names.push(name) < 2 * most) continue;
        names.sort().length = most;
        bound = names.at(-1);
      }
    };
    await read().catch(ignore("ENOENT", "ENOTDIR"));
    return names.sort().slice(0, most);
  }

  #missing(problem: string): RingletError {
    return new RingletError("BUCKET_MISSING", `The bucket directory ${this.#root} ${problem}`);
  }

  #explain(error: unknown): RingletError {
    if (error instanceof RingletError) return error;
    const code = codeOf(error);
    const [kind, remedy] =
      DENIED.has(code) && !isBusy(code)
        ? ["BUCKET_DENIED", "Allow this process to read and write the directory."]
        : code === "ENOSPC" || code === "EDQUOT"
          ? ["BUCKET_UNAVAILABLE", "Free some space on its disk."]
          : [
              "BUCKET_UNAVAILABLE",
              isOutOfDescriptors(error)
                ? `${FREE_DESCRIPTORS}.`
                : "Check the directory and its disk.",
            ];
    const message = `Cannot use the bucket directory ${this.#root} (${messageOf(error)}). ${remedy}`;
    return new RingletError(kind, message, { cause: error });
  }
}

interface Listing {
  readonly prefix: string;
  readonly after: string;
  readonly limit: number;
  readonly found: ListedObject[];
}

const isFolder = (name: string): boolean => name.endsWith("/");

const ID_FILE = ".id";
const TEMPORARY_FOLDER = ".tmp";
const TEMPORARY_NAME = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;
const TIMEOUT_MS = 120_000;
const LEFTOVER_AGE_MS = 3_600_000;
const STATS_AT_ONCE = 64;
const ENTRIES_AT_ONCE = 1024;

/** NotCapable is Deno's error for a missing --allow-read or --allow-write. */
const DENIED: ReadonlySet<string> = new Set([
  ...["EACCES", "EPERM", "EROFS", "ERR_ACCESS_DENIED", "NotCapable"],
]);
/** For a FAT file system, Linux reports EPERM and Windows EISDIR. */
const NO_HARD_LINKS: ReadonlySet<string> = new Set([
  ...["EPERM", "EISDIR", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL", "EXDEV", "EMLINK"],
]);

/** Windows reports EPERM while another process is replacing or deleting a file. */
const isBusy = (code: string): boolean => code === "EPERM" && process.platform === "win32";

function codeOf(error: unknown): string {
  const { code, name } = error as NodeJS.ErrnoException;
  return code ?? name;
}

/** Returns a rejection handler that turns the errors with these codes into undefined. */
const ignore =
  (...codes: string[]) =>
  (error: unknown): undefined => {
    if (!codes.includes(codeOf(error))) throw error;
  };

async function syncDirectory(path: string): Promise<void> {
  // Windows cannot sync a directory, and neither can some network file systems.
  if (process.platform === "win32") return;
  const folder = await fs.open(path, "r").catch(ignore("ENOENT"));
  try {
    await folder?.sync().catch(ignore("EINVAL", "ENOTSUP"));
  } finally {
    await folder?.close();
  }
}
