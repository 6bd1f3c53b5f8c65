// The file system interface that table persistence uses. Each runtime provides an implementation.
import type { Advice } from "../../base/advice.ts";
import type { DiskMeter } from "./disk-meter.ts";

/**
 * A directory of append-only files. Written bytes survive a process crash immediately, and survive
 * a power failure once the file is synced. All operations except syncing are synchronous. Those
 * that open a file or the directory can also fail with RingletError TOO_MANY_OPEN_FILES.
 */
export interface Disk {
  /** The location of the directory, for messages. */
  readonly place: string;
  /** The wording of errors, if the files are not in a directory. */
  readonly advice?: Advice;
  /**
   * A boot ID, which changes after each power failure. If it has changed, unsynced writes may have
   * been lost. Undefined if the platform has no boot ID.
   */
  readonly power: string | undefined;
  /**
   * The last durable transaction ID of the database in the same directory, which stores everything
   * except the table. Undefined if there is no such database.
   */
  readonly recordsTransaction?: number | undefined;
  /** The random ID that this database has stored. The manifest repeats it. */
  readonly directoryId?: string | undefined;
  /**
   * Returns true if the directory has been deleted, moved or replaced. Its open files then still
   * accept writes, but a restart would not find them. Also returns true if `isContested` is.
   */
  checkLost?(): boolean;
  /** The result of the latest checkLost(). */
  readonly isLost?: boolean;
  /** True if the lock was deleted, and another node has taken it or it cannot be created. All changes then fail. */
  readonly isContested?: boolean;
  /** Measures the writes and syncs, if the runtime has a clock that advances during them. */
  readonly meter?: DiskMeter | undefined;
  /** Returns the names of all files, in any order. */
  names(): readonly string[];
  /** Creates an empty file. Throws RingletError DISK_FULL or DISK_FAILED. */
  create(name: string): DiskFile;
  /** Opens an existing file for appending. Throws RingletError DISK_FAILED. */
  open(name: string): DiskFile;
  size(name: string): number;
  /**
   * Reads a file from `offset` into `into`, and returns the number of bytes read. Throws
   * RingletError DISK_FAILED.
   */
  read(name: string, offset: number, into: Uint8Array): number;
  /** Renames a file, replacing any file that has the new name. */
  rename(from: string, to: string): void;
  /**
   * Removes a file. If `isRoomNeeded` is true, its space is free when the call returns. Otherwise
   * the space may be freed shortly afterwards.
   */
  remove(name: string, isRoomNeeded?: boolean): void;
  /** Syncs a file that an earlier process wrote. See DiskFile.sync(). */
  sync(name: string): Promise<void>;
  /**
   * Syncs the directory, so that file names survive a power failure. Rejects with RingletError
   * DISK_FAILED.
   */
  syncNames(): Promise<void>;
  /** Returns the approximate free space in bytes. */
  freeBytes(): number;
}

export interface DiskFile {
  /** Appends all of the bytes, or none of them. Throws RingletError DISK_FULL or DISK_FAILED. */
  append(bytes: Uint8Array): void;
  /**
   * Resolves when all earlier writes would survive a power failure. Rejects with RingletError
   * DISK_FAILED.
   */
  sync(): Promise<void>;
  close(): void;
}

/** The error reply to writes while Disk.isLost is true. */
export const DIRECTORY_LOST =
  "MISCONF the data directory of this node was deleted, moved or replaced, or another node has opened it, or its lock was lost; nothing was written. Reads still work. See the log of the node before you stop it";
