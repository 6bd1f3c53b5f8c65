/** Reads the records of a log or state file through one reused buffer, whatever the file's size. */
import type { Crc32 } from "../../base/crc32.ts";
import type { Disk } from "../../store/disk/disk.ts";
import { type FoundRecord, HEAD, hasHead, RECORD_HEAD_BYTES, RecordReader } from "./records.ts";

/** The bytes that are read at a time, unless a record is longer. */
const READ_BYTES = 2 * 1024 * 1024;
/** A longer record is verified before it gets a buffer, because its length may be damaged. */
const MAX_UNVERIFIED_BYTES = 16 * 1024 * 1024;
const NOTHING = new Uint8Array(0);

export class FileRecords {
  readonly #disk: Disk;
  readonly #name: string;
  readonly #checksum: Crc32;
  #buffer = NOTHING;
  /** Reads the bytes in the buffer, which are those from #windowAt on in the file. */
  #window = new RecordReader(NOTHING, 0, undefined, 0);
  #windowAt = HEAD.length;
  #end: number;

  /** `end` is the valid length of the file. */
  constructor(disk: Disk, name: string, checksum: Crc32, end = disk.size(name)) {
    this.#disk = disk;
    this.#name = name;
    this.#checksum = checksum;
    this.#end = end;
  }

  get hasHead(): boolean {
    const head = new Uint8Array(HEAD.length);
    this.#disk.read(this.#name, 0, head);
    return hasHead(head);
  }

  /** The offset of the next record. */
  get at(): number {
    return this.#windowAt + this.#window.at;
  }

  get isAtEnd(): boolean {
    return this.at === this.#end;
  }

  /** Whether the record that next() could not read extends past the end of the file. */
  get isCutOff(): boolean {
    return this.at + this.#window.nextBytes > this.#end;
  }

  /** Continues with the records between two offsets. */
  select(from: number, end: number): void {
    this.#end = end;
    this.#load(from, 0);
  }

  /**
   * Returns the next record, or undefined if it is missing, incomplete or corrupt. Its bytes are
   * valid until the next call. Throws the errors of Disk.read().
   */
  next(): FoundRecord | undefined {
    const { at } = this;
    if (this.#window.isCutOff && at < this.#end) {
      this.#load(at, Math.min(READ_BYTES, this.#end - at));
      const bytes = this.#window.nextBytes;
      if (this.#window.isCutOff && !this.isCutOff) {
        if (bytes > MAX_UNVERIFIED_BYTES && !this.#isSound(at, bytes)) return undefined;
        this.#load(at, bytes);
      }
    }
    return this.#window.next();
  }

  #load(at: number, bytes: number): void {
    if (bytes > this.#buffer.length) this.#buffer = new Uint8Array(bytes);
    const into = this.#buffer.subarray(0, bytes);
    const read = bytes === 0 ? 0 : this.#disk.read(this.#name, at, into);
    this.#window = new RecordReader(into, read, this.#checksum, 0);
    this.#windowAt = at;
  }

  /** Verifies the record at the start of the buffer, and leaves its first bytes there. */
  #isSound(at: number, bytes: number): boolean {
    const piece = this.#buffer.subarray(RECORD_HEAD_BYTES);
    let sum = 0;
    for (let done = RECORD_HEAD_BYTES; done < bytes; done += piece.length) {
      const into = piece.subarray(0, bytes - done);
      if (this.#disk.read(this.#name, at + done, into) < into.length) return false;
      sum = this.#checksum(into, sum);
    }
    return sum === this.#window.nextChecksum;
  }
}
