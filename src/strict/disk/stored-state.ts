/**
 * Validates a state file, and reads its parts again when they are loaded. The file is never in
 * memory as a whole, because it is as large as the table that it fills.
 */
import type { Crc32 } from "../../base/crc32.ts";
import type { Pausable } from "../../base/pausable.ts";
import { readSnapshot } from "../../group/links/packets.ts";
import type { PersistedState } from "../../group/storage/group-store.ts";
import type { Snapshot } from "../../raft/entry.ts";
import { damaged } from "../../store/disk/damage.ts";
import type { Disk } from "../../store/disk/disk.ts";
import { countKeys } from "../transfer/room-for-keys.ts";
import { FileRecords } from "./file-records.ts";
import { RECORD } from "./records.ts";

/**
 * Each iteration of `parts` reads the file, and each part is valid until the next one is requested.
 * It throws DataDamage, and the errors of Disk.read().
 */
export interface StoredState extends PersistedState {
  /** The approximate number of keys in each database. */
  readonly keyCounts: readonly number[];
}

/** The offsets of consecutive records of one type. */
interface Range {
  readonly from: number;
  to: number;
}

/** The types of the records with parts, in the order in which they are loaded. */
const PART_TYPES: readonly number[] = [RECORD.head, RECORD.part, RECORD.change];

/** `since` is the number of the oldest log file that is still needed. Throws like `parts`. */
export function* findState(
  disk: Disk,
  name: string,
  checksum: Crc32,
): Pausable<StoredState & { readonly since: number }> {
  const reader = new FileRecords(disk, name, checksum);
  const rangesByType = PART_TYPES.map((): Range[] => []);
  const keyCounts: number[] = [];
  let state: { readonly snapshot: Snapshot; readonly since: number } | undefined;
  let count = 0;
  let from = reader.at;
  let record = reader.hasHead ? reader.next() : undefined;
  for (; record !== undefined && record.type !== RECORD.end; record = reader.next()) {
    const { type, fields } = record;
    if (type === RECORD.state) state = { snapshot: readSnapshot(fields), since: fields.integer() };
    const ranges = rangesByType[PART_TYPES.indexOf(type)];
    if (ranges !== undefined) {
      const last = ranges.at(-1);
      if (last?.to === from) last.to = reader.at;
      else ranges.push({ from, to: reader.at });
      // The first part may be the header, which has no frames.
      if (count++ !== 0 && type !== RECORD.head) countKeys(fields.bytes(), keyCounts);
    }
    from = reader.at;
    yield;
  }
  if (state === undefined || record?.fields.u32() !== count || !reader.isAtEnd) {
    throw damaged(disk, `${name} is damaged from byte ${reader.at} on`);
  }
  const ranges = rangesByType.flat();
  const parts = { [Symbol.iterator]: () => partsIn(disk, name, checksum, ranges) };
  return { ...state, keyCounts, parts };
}

function* partsIn(disk: Disk, name: string, checksum: Crc32, ranges: readonly Range[]) {
  const reader = new FileRecords(disk, name, checksum);
  for (const { from, to } of ranges) {
    for (reader.select(from, to); !reader.isAtEnd;) {
      const record = reader.next();
      if (record === undefined) throw damaged(disk, `${name} is damaged from byte ${reader.at} on`);
      yield record.fields.bytes();
    }
  }
}
