/**
 * The current records of a records file. Keys and short values are held in memory. Long values stay
 * on disk: hints are read once, and Raft groups already have their logs and state in memory.
 */
import { crc32 } from "../../base/crc32.ts";
import { damaged } from "../disk/damage.ts";
import type { Disk } from "../disk/disk.ts";
import { AREA } from "../persistence.ts";
import { decodeChanges, RECORDS_FILE } from "./record-entries.ts";
import { SortedRecords } from "./sorted-records.ts";

const MAX_HELD_VALUE_BYTES = 256;
/** The bytes that an entry needs for a record, apart from its key and value. */
const RECORD_OVERHEAD_BYTES = 9;

export interface IndexedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array | ValueOnDisk;
}

interface ValueOnDisk {
  readonly at: number;
  readonly length: number;
  /** Undefined for a page of hints. It has its own checksum, and is dropped if that is wrong. */
  readonly sum: number | undefined;
}

export class RecordIndex {
  readonly records = new SortedRecords<IndexedRecord>();
  /** The size that the records would have in a rewritten file. */
  bytes = 0;

  /** Applies the encoded changes of an entry, which start at the file offset `at`. */
  apply(changes: Uint8Array, at: number): void {
    for (const change of decodeChanges(changes)) {
      if (change.kind === "put") {
        const { key, value } = change;
        const offset = at + value.byteOffset - changes.byteOffset;
        const { length } = value;
        const record = {
          key: key.slice(),
          value:
            length > MAX_HELD_VALUE_BYTES
              ? { at: offset, length, sum: key[0] === AREA.hints ? undefined : crc32(value) }
              : value.slice(),
        };
        const replaced = this.records.put(record);
        this.bytes += sizeOf(record) - (replaced === undefined ? 0 : sizeOf(replaced));
        continue;
      }
      const [from, to] =
        change.kind === "clear"
          ? [change.from, change.to]
          : [change.key, Uint8Array.of(...change.key, 0)];
      for (const record of this.records.clear(from, to)) this.bytes -= sizeOf(record);
    }
  }
}

/** Returns a record's value. Throws DataDamage, or the errors of Disk.read(). */
export function readValue(disk: Disk, { value }: IndexedRecord): Uint8Array {
  if (value instanceof Uint8Array) return value;
  const bytes = new Uint8Array(value.length);
  disk.read(RECORDS_FILE, value.at, bytes);
  if (value.sum === undefined || crc32(bytes) === value.sum) return bytes;
  throw damaged(disk, `${RECORDS_FILE} is damaged at byte ${value.at}`);
}

export const sizeOf = ({ key, value }: IndexedRecord): number =>
  RECORD_OVERHEAD_BYTES + key.length + value.length;
