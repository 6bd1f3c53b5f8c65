/**
 * What `kernel.wasm` exports for disks (assembly/kernel/disk/): what has changed, entries of files,
 * and taking them in again.
 */
export interface DiskKernelExports {
  /** Keeps a part of the memory below the ceiling free for persistence from now on. */
  reserveForDisk(): void;
  /** With 1, ignores the ceiling until the next call with 0. Returns the previous value. */
  liftCeiling(lifted: number): number;
  /**
   * After loading data with the ceiling lifted: leaves room to work in, however much the data
   * takes.
   */
  keepWorkingRoom(): void;
  /** Begins to note changes; 0 at the ceiling. */
  changesBegin(): number;
  changesEnd(): void;
  /** Whether there is something to write. */
  changesWait(): number;
  /** Makes frames of what has changed: how many bytes, from changesFrames() on. */
  changesGather(): number;
  changesFrames(): number;
  /** Where among them the first is whose value the host must put in; -1: there is none. */
  changesLeftOut(): number;
  changesFilled(): void;
  changesLost(): number;
  /** Room for frames of the host, 0 at the ceiling; may move the others. */
  changesRoom(bytes: number): number;
  /** Makes an entry of the frames; its length. It begins ENTRY_HEADER_BYTES in front of them. */
  changesSeal(synced: number): number;
  changesTaken(): void;
  /** As changesTaken(), where no entry was made. */
  changesForget(): void;
  entrySeal(entry: number, length: number, synced: number): number;
  /** The length of an entry, whose stamps it takes note of; 0: there is none, or not all of it. */
  entryLength(entry: number, available: number): number;
  /** Takes frames in; where it has stopped. */
  restoreFrames(at: number, end: number): number;
  restoreStatus(): number;
  restoredRecords(): number;
}

export const ENTRY_HEADER_BYTES = 32;
/** The first four bytes of every entry, as a number. */
export const ENTRY_MARK = 0x544e4552;

/**
 * In `aux` of a WRITE that the host has put in: what has changed in the hash of a node that is
 * alone.
 */
export const AUX_PART = 3;
/** The record that is removed was a tombstone. */
export const AUX_FORGOTTEN = 4;
/** The record is removed because of the memory limit. */
export const AUX_EVICTED = 7;

/** Why restoreFrames() has stopped. */
export const RESTORE = { done: 0, host: 1, noMemory: 2, broken: 3 } as const;
