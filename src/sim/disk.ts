/**
 * A simulated disk. Written data survives a process crash. A power failure loses some or all
 * unsynced data: a file may be truncated anywhere, contain holes, or be missing from the directory.
 */
import { RingletError } from "../base/errors.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Disk, DiskFile } from "../store/disk/disk.ts";
import type { Random } from "./random.ts";

/**
 * A directory change that a power failure keeps or undoes atomically. Maps each name to its new
 * file, or to undefined if the name was removed.
 */
type NameChange = ReadonlyMap<string, StoredFile | undefined>;

/** Applies a change to the disk, unless the process has already stopped. */
type Change = (what: string, make: () => void) => void;

/** A promise that never resolves, which blocks the code of a killed process. */
const NEVER = new Promise<void>(() => {});

/** The unit of data that a power failure keeps or loses as a whole. */
const BLOCK_BYTES = 512;
/** Maximum duration of a sync, in ms. */
const SYNC_MS = 4;

export class SimDisk {
  readonly #random: Random;
  #files = new Map<string, StoredFile>();
  /** The directory as of the last sync, and the changes since then. */
  #safeNames = new Map<string, StoredFile>();
  #changes: NameChange[] = [];
  /** The capacity of the disk, in bytes. It can be changed during a run. */
  maxBytes = Number.POSITIVE_INFINITY;
  /** Additional duration of each sync, in ms. It can be changed during a run. */
  delayMs = 0;
  /** The number of the current power cycle. */
  #power = 1;
  /**
   * Called before each change to the disk. If the callback kills the process, the change is not
   * applied.
   */
  onChange: (what: string) => void = () => {};

  constructor(random: Random) {
    this.#random = random;
  }

  /**
   * Returns the Disk interface for one process. Its writes have no effect once the process has
   * stopped.
   */
  lend(runtime: Runtime, isAlive: () => boolean = () => true): Disk {
    const change: Change = (what, make) => {
      if (isAlive()) this.onChange(what);
      if (isAlive()) make();
    };
    const synced = async (what: string, make: () => void): Promise<void> => {
      const ms = this.delayMs + this.#random.between(0, SYNC_MS);
      await new Promise<void>((done) => runtime.after(ms, done));
      change(what, make);
      if (!isAlive()) await NEVER;
    };
    return {
      place: "disk",
      power: `power ${this.#power}`,
      names: () => [...this.#files.keys()],
      create: (name) => {
        const file = new StoredFile();
        change(`create ${name}`, () => this.#create(name, file));
        return this.#handle(file, name, change, synced);
      },
      open: (name) => this.#handle(this.#file(name), name, change, synced),
      size: (name) => this.#file(name).length,
      read: (name, offset, into) => this.#file(name).read(offset, into),
      rename: (from, to) =>
        change(`rename ${from}`, () => {
          const file = this.#file(from);
          this.#name(
            new Map([
              [from, undefined],
              [to, file],
            ]),
          );
        }),
      remove: (name) => change(`remove ${name}`, () => this.#name(new Map([[name, undefined]]))),
      sync: async (name) => {
        const file = this.#file(name);
        const { length } = file;
        await synced(`sync ${name}`, () => file.noteSynced(length));
      },
      syncNames: () =>
        synced("sync the names", () => {
          this.#safeNames = new Map(this.#files);
          this.#changes = [];
        }),
      freeBytes: () => this.maxBytes - this.usedBytes,
    };
  }

  /** Total size of all files, in bytes. */
  get usedBytes(): number {
    let bytes = 0;
    for (const file of this.#files.values()) bytes += file.length;
    return bytes;
  }

  /** Simulates a power failure. */
  losePower(): void {
    this.#power++;
    // Directory changes are persisted in order, so any number of the latest changes may be lost.
    const kept = this.#changes.slice(0, this.#random.below(this.#changes.length + 1));
    this.#files = this.#safeNames;
    for (const change of kept) setNames(this.#files, change);
    this.#safeNames = new Map(this.#files);
    this.#changes = [];
    for (const file of new Set(this.#files.values())) file.losePower(this.#random);
  }

  /** Returns the current contents of all files. */
  readonly files = (): Readonly<Record<string, Uint8Array>> =>
    Object.fromEntries([...this.#files].map(([name, file]) => [name, file.content()]));

  /** Replaces all files with the result of files(), as if they had been synced. */
  restore(files: Readonly<Record<string, Uint8Array>>): void {
    this.#files = new Map();
    for (const [name, content] of Object.entries(files)) {
      const file = new StoredFile();
      file.append(content);
      file.noteSynced(content.length);
      this.#files.set(name, file);
    }
    this.#safeNames = new Map(this.#files);
    this.#changes = [];
  }

  /** Flips bits in one byte of a file. By default, all eight bits are flipped. */
  damage(name: string, at: number, bits = 0xff): void {
    this.#file(name).damage(at, bits);
  }

  /** Truncates a file. */
  shorten(name: string, length: number): void {
    this.#file(name).shorten(length);
  }

  /** Permanently deletes all files. */
  empty(isSpared?: (name: string) => boolean): void {
    for (const name of [...this.#files.keys()]) if (!isSpared?.(name)) this.lose(name);
  }

  /** Permanently deletes a file. */
  lose(name: string): void {
    this.#name(new Map([[name, undefined]]));
    this.#safeNames.delete(name);
  }

  #handle(
    file: StoredFile,
    name: string,
    change: Change,
    synced: (what: string, make: () => void) => Promise<void>,
  ): DiskFile {
    return {
      append: (bytes) =>
        change(`append to ${name}`, () => {
          if (this.usedBytes + bytes.length > this.maxBytes) {
            throw new RingletError(
              "DISK_FULL",
              `there is no free space for ${name}; nothing was written`,
            );
          }
          file.append(bytes);
        }),
      sync: async () => {
        const length = file.length;
        await synced(`sync ${name}`, () => file.noteSynced(length));
      },
      close: () => {},
    };
  }

  #create(name: string, file: StoredFile): void {
    if (this.#files.has(name)) throw new RingletError("DISK_FAILED", `${name} already exists`);
    this.#name(new Map([[name, file]]));
  }

  #name(change: NameChange): void {
    setNames(this.#files, change);
    this.#changes.push(change);
  }

  #file(name: string): StoredFile {
    const file = this.#files.get(name);
    if (file === undefined) throw new RingletError("DISK_FAILED", `${name} does not exist`);
    return file;
  }
}

function setNames(files: Map<string, StoredFile>, change: NameChange): void {
  for (const [name, file] of change) {
    if (file === undefined) files.delete(name);
    else files.set(name, file);
  }
}

class StoredFile {
  #bytes = new Uint8Array(BLOCK_BYTES);
  #length = 0;
  #synced = 0;

  get length(): number {
    return this.#length;
  }

  append(bytes: Uint8Array): void {
    const length = this.#length + bytes.length;
    if (length > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(length, this.#bytes.length * 2));
      larger.set(this.#bytes.subarray(0, this.#length));
      this.#bytes = larger;
    }
    this.#bytes.set(bytes, this.#length);
    this.#length = length;
  }

  content(): Uint8Array {
    return this.#bytes.slice(0, this.#length);
  }

  read(offset: number, into: Uint8Array): number {
    const part = this.#bytes.subarray(offset, Math.min(this.#length, offset + into.length));
    into.set(part);
    return part.length;
  }

  noteSynced(length: number): void {
    this.#synced = Math.max(this.#synced, Math.min(length, this.#length));
  }

  damage(at: number, bits: number): void {
    this.#bytes[at]! ^= bits;
  }

  shorten(length: number): void {
    this.#length = length;
    this.#synced = Math.min(this.#synced, length);
  }

  losePower(random: Random): void {
    this.#length = this.#synced + random.below(this.#length - this.#synced + 1);
    // Blocks reach the disk in any order. A block that was not written reads as zeros.
    for (let at = this.#synced; at < this.#length; at += BLOCK_BYTES) {
      if (random.chance(0.2)) this.#bytes.fill(0, at, Math.min(at + BLOCK_BYTES, this.#length));
    }
    this.#synced = this.#length;
  }
}
