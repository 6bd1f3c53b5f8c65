/** Reads the records file, and distinguishes damage from a write that a crash has interrupted. */
import type { Crc32 } from "../../base/crc32.ts";
import { latin1 } from "../../base/latin1.ts";
import type { Pausable } from "../../base/pausable.ts";
import type { Disk } from "../disk/disk.ts";
import {
  bootSum,
  decodeHeader,
  findMark,
  HEAD,
  HEADER_BYTES,
  type Header,
  IN_COPY,
  RECORDS_FILE,
} from "./record-entries.ts";
import { RecordIndex } from "./record-index.ts";

/** The number of bytes read at a time. A longer entry is read in one piece. */
const READ_BYTES = 1024 * 1024;

export interface FoundRecords {
  /** The result of all intact entries. */
  readonly index: RecordIndex;
  /** The ID of the last intact transaction. */
  readonly transaction: number;
  /** The size of the file. */
  readonly bytes: number;
  /** The size of the incomplete entry at the end of the file, which was never acknowledged. */
  readonly tornBytes: number;
  /** Describes each damage, in words that follow the file's name. */
  readonly damages: readonly string[];
}

/**
 * Reads all that is readable, and changes nothing. The file must have at least `least` transactions.
 * Throws the errors of Disk.read().
 */
export function* readRecords(disk: Disk, least: number, crc: Crc32): Pausable<FoundRecords> {
  const file = new Window(disk);
  const index = new RecordIndex();
  const damages: string[] = [];
  if (latin1(file.read(0, HEAD.length)) !== HEAD) damages.push("is damaged at byte 0");
  let last: Header | undefined;
  let tornBytes = 0;
  for (let at = HEAD.length; at < file.size; yield) {
    const transaction = last?.transaction ?? IN_COPY;
    const header = file.headerAt(at);
    const changes = header && file.read(at + HEADER_BYTES, header.length);
    const isCutOff = at + HEADER_BYTES + (header?.length ?? 0) > file.size;
    if (header && changes && !isCutOff && crc(changes) === header.sum) {
      const isNext =
        transaction === IN_COPY ||
        header.transaction === transaction + 1 ||
        (header.transaction > transaction && damages.length > 0);
      if (isNext) {
        index.apply(changes, at + HEADER_BYTES);
        last = header;
        at += HEADER_BYTES + header.length;
        continue;
      }
    }
    const next = file.nextHeader(at + 1, transaction);
    // Without a power failure, an interrupted write leaves only the beginning of an entry.
    const boot = (header ?? last)?.boot;
    const hadPower = disk.power !== undefined && boot === bootSum(disk.power);
    if (next === file.size && (isCutOff || !hadPower)) tornBytes = file.size - at;
    else damages.push(`is damaged at byte ${at}`);
    at = next;
  }
  const transaction = last?.transaction ?? IN_COPY;
  // The copy is synced before the file gets its name, so it cannot be incomplete.
  if (transaction === IN_COPY || transaction < least) {
    damages.push(`is truncated or damaged at byte ${file.size - tornBytes}`);
  }
  return { index, transaction, bytes: file.size, tornBytes, damages };
}

/** Reads the file in large pieces. */
class Window {
  readonly size: number;
  readonly #disk: Disk;
  #from = 0;
  #bytes = new Uint8Array(0);

  constructor(disk: Disk) {
    this.#disk = disk;
    this.size = disk.size(RECORDS_FILE);
  }

  /** Returns fewer bytes at the end of the file. */
  read(at: number, length: number): Uint8Array {
    const end = Math.min(this.size, at + length);
    if (at < this.#from || end > this.#from + this.#bytes.length) {
      this.#from = at;
      this.#bytes = new Uint8Array(Math.min(this.size - at, Math.max(length, READ_BYTES)));
      this.#disk.read(RECORDS_FILE, at, this.#bytes);
    }
    return this.#bytes.subarray(at - this.#from, end - this.#from);
  }

  headerAt(at: number): Header | undefined {
    return decodeHeader(this.read(at, HEADER_BYTES), at);
  }

  /**
   * Returns the offset of the next intact header, or the size of the file. Skips entries up to
   * `transaction`, which a file system can expose in unwritten blocks after a power failure.
   */
  nextHeader(from: number, transaction: number): number {
    for (let start = from; start < this.size; start += READ_BYTES) {
      const bytes = this.read(start, READ_BYTES + HEADER_BYTES);
      for (let at = findMark(bytes, 0); at !== -1; at = findMark(bytes, at + 1)) {
        const header = decodeHeader(bytes.subarray(at), start + at);
        if (header === undefined) continue;
        if (transaction === IN_COPY || header.transaction > transaction) return start + at;
      }
    }
    return this.size;
  }
}
