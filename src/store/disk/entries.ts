// Entries of a kept file, made and read in linear memory, where their checksums are computed.

import { latin1 } from "../../base/latin1.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { ENTRY_HEADER_BYTES, ENTRY_MARK } from "../kernel/kernel-disk.ts";
import type { Disk } from "./disk.ts";
import { HEAD } from "./files.ts";

const PAGE_BYTES = 65536;
/** Bytes that are read at a time; an entry that is longer is read whole. */
const READ_BYTES = 1024 * 1024;

/** Memory of the kernel for one entry at a time. */
export class EntryRoom {
  readonly #store: EmbeddedStore;
  #address = 0;
  #pages = 0;

  constructor(store: EmbeddedStore) {
    this.#store = store;
  }

  /** An entry of these frames; valid until the next call. Throws OutOfMemory. */
  seal(frames: readonly Uint8Array[]): Uint8Array {
    let length = 0;
    for (const part of frames) length += part.length;
    const address = this.take(ENTRY_HEADER_BYTES + length + 8);
    const { memory, kernel } = this.#store;
    let at = address + ENTRY_HEADER_BYTES;
    for (const part of frames) {
      memory.bytes.set(part, at);
      at += part.length;
    }
    const bytes = kernel.entrySeal(address, length, 0);
    return memory.bytes.subarray(address, address + bytes);
  }

  /** The address that take() returned last. */
  get address(): number {
    return this.#address;
  }

  /** The address of `bytes` bytes; what was there is lost. Throws OutOfMemory. */
  take(bytes: number): number {
    const pages = Math.ceil(bytes / PAGE_BYTES);
    // The memory of a long entry is needed for data afterwards.
    if (pages > this.#pages || this.#pages > Math.max(pages, READ_BYTES / PAGE_BYTES)) {
      this.release();
      this.#address = this.#store.kernel.takePages(pages, 1) >>> 0;
      if (this.#address === 0) throw this.#store.outOfMemory();
      this.#pages = pages;
    }
    return this.#address;
  }

  release(): void {
    if (this.#pages !== 0) this.#store.kernel.freePages(this.#address, this.#pages);
    this.#pages = 0;
  }
}

/** An entry in memory. */
export interface FileEntry {
  /** Where in its file it begins. */
  readonly from: number;
  /** Of its frames. */
  readonly address: number;
  readonly length: number;
}

/** The entries of one file, from its beginning on. */
export class EntryReader {
  readonly #store: EmbeddedStore;
  readonly #disk: Disk;
  readonly #name: string;
  readonly #room: EntryRoom;
  readonly #size: number;
  /** Where in the file what is in memory begins, and how much of it there is. */
  #from = 0;
  #length = 0;
  /** Where in the file the next entry begins. */
  #at = HEAD.length;

  /** `end`: where it ends for the reader. */
  constructor(store: EmbeddedStore, disk: Disk, name: string, room: EntryRoom, end?: number) {
    this.#store = store;
    this.#disk = disk;
    this.#name = name;
    this.#room = room;
    this.#size = Math.min(disk.size(name), end ?? Number.POSITIVE_INFINITY);
  }

  /** Whether it begins as such a file does. */
  get hasHead(): boolean {
    const head = new Uint8Array(HEAD.length);
    const length = this.#disk.read(this.#name, 0, head);
    // A file that was made and not written yet is a file without entries; after a loss of power
    // there may be zeros in the place of what was.
    return head.every((byte) => byte === 0) || HEAD.startsWith(latin1(head, 0, length));
  }

  /** Where the next entry begins; the end of the file when there is none. */
  get position(): number {
    return Math.min(this.#at, this.#size);
  }

  get size(): number {
    return this.#size;
  }

  /** The next entry, valid until the next call; undefined: here is no whole one. */
  next(): FileEntry | undefined {
    const length = this.#lengthAt(this.#at);
    if (length === 0) return undefined;
    const address = this.#address(this.#at);
    const from = this.#at;
    this.#at += length;
    return { from, address: address + ENTRY_HEADER_BYTES, length: length - ENTRY_HEADER_BYTES };
  }

  /** Goes on at the next whole entry; false: there is none. */
  skip(): boolean {
    for (let at = this.#at + ALIGNMENT_BYTES; at < this.#size; at += ALIGNMENT_BYTES) {
      if (this.#lengthAt(at) === 0) continue;
      this.#at = at;
      return true;
    }
    return false;
  }

  /**
   * Whether what lies here was whole once: an entry behind it says that it had been synced, or,
   * where the machine has had power since (`hadPower`), is there at all, or nothing is missing but
   * what the process had still to write. Otherwise it is what was under way at the end, and nobody
   * was promised that it would last.
   */
  wasWhole(hadPower: boolean): boolean {
    if (hadPower && !this.#isCutOff()) return true;
    for (let at = this.#at + ALIGNMENT_BYTES; at < this.#size; at += ALIGNMENT_BYTES) {
      this.#load(at, ENTRY_HEADER_BYTES);
      const address = this.#address(at);
      if (this.#store.memory.data.getUint32(address, true) !== ENTRY_MARK) continue;
      if (this.#lengthAt(at) === 0) continue;
      const synced = this.#store.memory.data.getBigUint64(this.#address(at) + 16, true);
      if (hadPower || Number(synced) > this.#at) return true;
    }
    return false;
  }

  /** Whether the file ends before the entry that begins here, as that says. */
  #isCutOff(): boolean {
    const available = this.#size - this.#at;
    if (available < ENTRY_HEADER_BYTES) return true;
    this.#load(this.#at, available);
    const { kernel, memory } = this.#store;
    const address = this.#address(this.#at);
    const length = memory.data.getUint32(address + 4, true);
    if (memory.data.getUint32(address, true) !== ENTRY_MARK || length <= available) return false;
    // What it says of its length may be what has changed.
    memory.data.setUint32(address + 4, available, true);
    const isWhole = kernel.entryLength(address, available) !== 0;
    memory.data.setUint32(address + 4, length, true);
    return !isWhole;
  }

  #lengthAt(at: number): number {
    this.#load(at, ENTRY_HEADER_BYTES);
    if (this.#from + this.#length - at < ENTRY_HEADER_BYTES) return 0;
    const { kernel, memory } = this.#store;
    const address = this.#address(at);
    if (memory.data.getUint32(address, true) !== ENTRY_MARK) return 0;
    const needed = memory.data.getUint32(address + 4, true);
    if (needed > this.#size - at) return 0;
    this.#load(at, needed);
    return kernel.entryLength(this.#address(at), needed) >>> 0;
  }

  #address(at: number): number {
    return this.#room.address + at - this.#from;
  }

  /** Has `bytes` bytes from `at` on in memory, or all that there are. */
  #load(at: number, bytes: number): void {
    const end = Math.min(this.#size, at + bytes);
    if (at >= this.#from && end <= this.#from + this.#length) return;
    const wanted = Math.min(this.#size - at, Math.max(bytes, READ_BYTES));
    const address = this.#room.take(Math.max(wanted, 1));
    const into = this.#store.memory.bytes.subarray(address, address + wanted);
    this.#length = this.#disk.read(this.#name, at, into);
    this.#from = at;
  }
}

/** Entries lie at multiples of this, HEAD too. */
const ALIGNMENT_BYTES = 8;
