/**
 * A folder of files that only grow: what a node needs of a disk to keep its table. Written bytes
 * outlive the process at once, and a loss of power when the file was synced. Calls return when they
 * are done, but for syncing, which takes long.
 */
export interface Disk {
  /** Where it is, for people. */
  readonly place: string;
  /**
   * Another text after each loss of power: what was written before may be gone where it was not
   * synced. Undefined where that cannot be told.
   */
  readonly power: string | undefined;
  /**
   * Transactions that the file has had which keeps all but the table in the same place, and that
   * surely stay; undefined: there is none.
   */
  readonly recordsTransaction?: number | undefined;
  /** Names of all files, in any order. */
  names(): readonly string[];
  /** Makes a file, empty. Throws RingletError DISK_FULL, DISK_FAILED. */
  create(name: string): DiskFile;
  /** A file that is there, to be written on. Throws RingletError DISK_FAILED. */
  open(name: string): DiskFile;
  size(name: string): number;
  /**
   * Fills `into` with what a file has from `offset` on; how many bytes there were. Throws
   * RingletError DISK_FAILED.
   */
  read(name: string, offset: number, into: Uint8Array): number;
  /** Gives a file another name, in the place of what has it. */
  rename(from: string, to: string): void;
  /** `isRoomNeeded`: what it took is free when this returns; else soon after. */
  remove(name: string, isRoomNeeded?: boolean): void;
  /** As DiskFile.sync(), of a file that an earlier process has written. */
  sync(name: string): Promise<void>;
  /** Resolves when the names outlive a loss of power. Rejects with RingletError DISK_FAILED. */
  syncNames(): Promise<void>;
  /** Bytes that are free, about. */
  freeBytes(): number;
}

export interface DiskFile {
  /**
   * Writes behind what was written, all of it or nothing. Throws RingletError DISK_FULL,
   * DISK_FAILED.
   */
  append(bytes: Uint8Array): void;
  /**
   * Resolves when all that was written before outlives a loss of power. Rejects with RingletError
   * DISK_FAILED.
   */
  sync(): Promise<void>;
  close(): void;
}
