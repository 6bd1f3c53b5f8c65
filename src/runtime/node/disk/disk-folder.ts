/** Implements the Disk interface with a directory in the file system. */

import {
  close,
  closeSync,
  fdatasync,
  fsync,
  ftruncateSync,
  openSync,
  readdirSync,
  readSync,
  statSync,
  writeSync,
} from "node:fs";
import { resolve as absolute, join } from "node:path";
import { RingletError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/logger.ts";
import type { Disk, DiskFile } from "../../../store/disk/disk.ts";
import { DiskMeter, type FileMeter } from "../../../store/disk/disk-meter.ts";
import { removeSync, renameSync, whileBusy } from "../files/busy-files.ts";
import { isOutOfDescriptors, tooManyOpenFiles } from "../files/file-errors.ts";
import { performance } from "../real-time.ts";
import { bootId } from "./boot-id.ts";
import type { DirectoryLock } from "./directory-lock.ts";
import { freeBytesIn } from "./free-space.ts";
import { LockGuard } from "./lock-guard.ts";

export class DiskFolder implements Disk {
  readonly place: string;
  /** Returns the last durable transaction of the records file. */
  records: (() => number) | undefined;
  directoryId: string | undefined;
  readonly meter = new DiskMeter({ monotonic: () => performance.now() });
  #boot: { readonly id: string | undefined } | undefined;
  #isReplaced = false;
  #anchor: { readonly path: string; readonly id: string } | undefined;
  #guard: LockGuard | undefined;
  /** The lengths of the files as noteLogs() has found them, or as this node has left them. */
  readonly #known = new Map<string, { readonly length: number }>();

  get isLost(): boolean {
    return this.#isReplaced || this.isContested;
  }

  get isContested(): boolean {
    return this.#guard?.isContested === true;
  }

  get recordsTransaction(): number | undefined {
    return this.records?.();
  }

  /** `folder` must already exist. */
  constructor(folder: string) {
    this.place = folder;
  }

  /**
   * Names the file by which checkLost() recognizes the directory. That file must stay open, so that
   * no other file gets its inode number.
   */
  anchorTo(name: string): void {
    const path = absolute(this.place, name);
    this.#anchor = { path, id: fileIdOf(path) };
  }

  /** Records the logs, by which guard() recognizes the writes of another node. Call it before any read. */
  noteLogs(): void {
    for (const name of this.#logs()) this.#known.set(name, { length: this.size(name) });
  }

  #logs(): string[] {
    return this.names().filter((name) => LOG_NAME.test(name));
  }

  /** Keeps `lock` from now on, and refuses all changes while the node does not hold it. */
  guard(lock: DirectoryLock, log: Logger): LockGuard {
    const directory = {
      place: this.place,
      isReplaced: () => this.#checkReplaced(),
      // Every start of every release creates a changes file, and a running node extends its logs.
      hasForeignWrites: () =>
        this.#logs().some((name) => this.#known.get(name)?.length !== this.size(name)),
    };
    this.#guard = new LockGuard(lock, directory, log);
    return this.#guard;
  }

  checkLost(): boolean {
    return this.#checkReplaced() || this.#guard?.check() === true;
  }

  /** Throws RingletError DISK_FAILED if the directory is in its place, but the node cannot get its lock. */
  readonly refuseIfContested = (): void => {
    if (this.#guard?.secureIfDue() === false && this.isContested) throw contested(this.place);
  };

  /** Like refuseIfContested(), but also throws if the directory was deleted, moved or replaced. */
  readonly #requireLock = (): void => {
    if (this.#guard?.secureIfDue() === false) throw this.#lostError();
  };

  #lostError(): RingletError {
    if (this.isContested) return contested(this.place);
    return new RingletError("DISK_FAILED", `${this.place} was deleted, moved or replaced`);
  }

  #checkReplaced(): boolean {
    if (this.#anchor === undefined) return false;
    try {
      this.#isReplaced = fileIdOf(this.#anchor.path) !== this.#anchor.id;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // Other errors do not say whether the file exists.
      if (code === "ENOENT" || code === "ENOTDIR") this.#isReplaced = true;
    }
    return this.#isReplaced;
  }

  /** Returns the path of a file to change. Files that have replaced the node's own stay untouched. */
  #pathToChange(name: string): string {
    if (this.#checkReplaced() || this.#guard?.secure() === false) throw this.#lostError();
    return join(this.place, name);
  }

  #adopt(name: string, descriptor: number, bytes: number): DiskFile {
    // A strict member without its directory needs its Raft log until it has left its group.
    const check = name.startsWith("changes-") ? this.#requireLock : this.refuseIfContested;
    const file = new FolderFile(
      join(this.place, name),
      descriptor,
      bytes,
      this.meter.file(name),
      check,
    );
    this.#known.set(name, file);
    return file;
  }

  /** Is read on first use, because that may run a program. */
  get power(): string | undefined {
    this.#boot ??= { id: bootId() };
    return this.#boot.id;
  }

  names(): readonly string[] {
    return trying(this.place, () => readdirSync(this.place));
  }

  create(name: string): DiskFile {
    const path = this.#pathToChange(name);
    const file = trying(path, () => openFile(path, "wx"));
    return this.#adopt(name, file, 0);
  }

  open(name: string): DiskFile {
    const path = this.#pathToChange(name);
    const bytes = this.size(name);
    const file = trying(path, () => openFile(path, "r+"));
    return this.#adopt(name, file, bytes);
  }

  size(name: string): number {
    const path = join(this.place, name);
    return trying(path, () => statSync(path).size);
  }

  read(name: string, offset: number, into: Uint8Array): number {
    const path = join(this.place, name);
    return trying(path, () => {
      const file = openFile(path, "r");
      try {
        let length = 0;
        while (length < into.length) {
          const read = readSync(file, into, length, into.length - length, offset + length);
          if (read === 0) break;
          length += read;
        }
        return length;
      } finally {
        closeSync(file);
      }
    });
  }

  rename(from: string, to: string): void {
    const path = this.#pathToChange(from);
    trying(path, () => renameSync(path, join(this.place, to)));
    const known = this.#known.get(from);
    this.#known.delete(from);
    if (LOG_NAME.test(to)) this.#known.set(to, known ?? { length: this.size(to) });
  }

  remove(name: string, isSpaceNeeded = false): void {
    const path = this.#pathToChange(name);
    // On Windows, an open file keeps its name until it is closed.
    if (isSpaceNeeded || process.platform === "win32") {
      trying(path, () => removeSync(path));
      this.#known.delete(name);
      return;
    }
    // Freeing the blocks of a large file takes tens of milliseconds and happens on the last close.
    // Hold the file open and close it asynchronously, so that the event loop is not blocked.
    let file: number | undefined;
    try {
      file = openFile(path, "r");
    } catch {
      // The removal itself needs no descriptor.
    }
    try {
      trying(path, () => removeSync(path));
      this.#known.delete(name);
    } finally {
      if (file !== undefined) close(file, () => {});
    }
  }

  async sync(name: string): Promise<void> {
    const path = join(this.place, name);
    const file = trying(path, () => openFile(path, "r+"));
    try {
      await synced(fdatasync, file, path, this.meter.file(name));
    } finally {
      closeSync(file);
    }
  }

  async syncNames(): Promise<void> {
    // Windows cannot sync a directory.
    if (process.platform === "win32") return;
    const folder = trying(this.place, () => openSync(this.place, "r"));
    try {
      await synced(fsync, folder, this.place, this.meter.file(""));
    } finally {
      closeSync(folder);
    }
  }

  freeBytes(): number {
    return trying(this.place, () => freeBytesIn(this.place));
  }
}

class FolderFile implements DiskFile {
  readonly #path: string;
  readonly #file: number;
  readonly #meter: FileMeter;
  readonly #checkLock: () => void;
  #bytes: number;
  /** The bytes after #bytes that were written without the lock. The next append replaces them. */
  #unconfirmedBytes = 0;
  /** The number of syncs in progress. The file is closed only after they finish. */
  #syncing = 0;
  #isClosed = false;

  /** `bytes` is the current length of the file. */
  constructor(path: string, file: number, bytes: number, meter: FileMeter, checkLock: () => void) {
    this.#checkLock = checkLock;
    this.#meter = meter;
    this.#path = path;
    this.#file = file;
    this.#bytes = bytes;
  }

  get length(): number {
    return this.#bytes + this.#unconfirmedBytes;
  }

  append(bytes: Uint8Array): void {
    this.#checkLock();
    if (this.#unconfirmedBytes !== 0) {
      trying(this.#path, () => ftruncateSync(this.#file, this.#bytes));
      this.#unconfirmedBytes = 0;
    }
    this.#meter.append(bytes.length, () => this.#append(bytes));
    // The process may have been frozen since the first check, while another node loaded the file.
    this.#checkLock();
    this.#bytes += bytes.length;
    this.#unconfirmedBytes = 0;
  }

  #append(bytes: Uint8Array): void {
    let written = 0;
    try {
      while (written < bytes.length) {
        // Pass an explicit offset. After a failed partial write, the file position would be past
        // the valid data.
        const at = this.#bytes + written;
        written += writeSync(this.#file, bytes, written, bytes.length - written, at);
      }
    } catch (cause) {
      // Remove the partial write, so that it does not precede the next append.
      trying(this.#path, () => ftruncateSync(this.#file, this.#bytes));
      throw reasonOf(this.#path, cause);
    }
    this.#unconfirmedBytes = written;
  }

  async sync(): Promise<void> {
    this.#syncing++;
    try {
      await synced(fdatasync, this.#file, this.#path, this.#meter);
    } finally {
      this.#syncing--;
      if (this.#isClosed && this.#syncing === 0) closeSync(this.#file);
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#meter.close();
    if (this.#syncing === 0) closeSync(this.#file);
  }
}

/** Only the node's user may access its files. */
const OWNER_ONLY = 0o600;

const openFile = (path: string, flags: string): number =>
  whileBusy(path, () => openSync(path, flags, OWNER_ONLY));

/** The files that grow with each write: the changes of a table, and the Raft log. */
const LOG_NAME = /^(changes|strict-log)-\d+$/;

const contested = (place: string): RingletError =>
  new RingletError(
    "DISK_FAILED",
    `another node has opened ${place}, or its deleted lock cannot be created again; nothing was stored`,
  );

/** Returns a string that identifies the file or directory at `path` while it exists. */
export function fileIdOf(path: string): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev}:${ino}`;
}

function synced(call: typeof fsync, file: number, path: string, meter: FileMeter): Promise<void> {
  return new Promise((resolve, reject) => {
    const ended = meter.beginSync();
    call(file, (error) => {
      ended(error === null);
      if (error === null) resolve();
      else reject(reasonOf(path, error));
    });
  });
}

function trying<T>(path: string, call: () => T): T {
  try {
    return call();
  } catch (cause) {
    throw reasonOf(path, cause);
  }
}

const FULL: ReadonlySet<string> = new Set(["ENOSPC", "EDQUOT", "EFBIG"]);

function reasonOf(path: string, cause: unknown): RingletError {
  if (isOutOfDescriptors(cause)) return tooManyOpenFiles(path, cause);
  const { code = "", message } = cause as NodeJS.ErrnoException;
  return FULL.has(code)
    ? new RingletError("DISK_FULL", `there is no disk space for ${path}; nothing was written`, {
        cause,
      })
    : new RingletError("DISK_FAILED", `${path}: ${message}`, { cause });
}
