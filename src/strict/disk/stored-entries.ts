/**
 * An index of the entries in a member's log files, built at startup. It divides the log into pieces
 * that can be read one at a time, and omits the entries that later records have replaced.
 */
import type { Crc32 } from "../../base/crc32.ts";
import type { Pausable } from "../../base/pausable.ts";
import { readEntry } from "../../group/links/packets.ts";
import { type Entry, type Snapshot, sizeOf } from "../../raft/entry.ts";
import type { LogIndex } from "../../raft/position.ts";
import { damaged } from "../../store/disk/damage.ts";
import type { Disk } from "../../store/disk/disk.ts";
import { namesVersion } from "../log/entry.ts";
import { ENTRY_OBJECT_BYTES } from "../log/log-limits.ts";
import { RECORD, RecordReader, readHardState } from "./records.ts";

/** The place of a record in a log file. */
export interface RecordPlace {
  readonly name: string;
  readonly from: number;
  readonly to: number;
}

/** Consecutive entries, and the records that contain them. */
interface Piece extends RecordPlace {
  to: number;
  readonly first: LogIndex;
  last: LogIndex;
  /** The memory that the entries need, in bytes. */
  bytes: number;
}

/** A piece ends with the record in which its entries reach this size. */
const PIECE_BYTES = 1024 * 1024;

export class StoredEntries {
  readonly #disk: Disk;
  readonly #checksum: Crc32;
  readonly #start: Snapshot;
  readonly #maxLoadedBytes: number;
  readonly #pieces: Piece[] = [];
  /** The piece that the next entry may continue. */
  #open: Piece | undefined;
  /** The entries that change the configuration or the log version. */
  readonly #changes: Entry[] = [];

  /** The log continues after `start`. For `maxLoadedBytes`, see takeNewest(). */
  constructor(disk: Disk, checksum: Crc32, start: Snapshot, maxLoadedBytes: number) {
    this.#disk = disk;
    this.#checksum = checksum;
    this.#start = start;
    this.#maxLoadedBytes = maxLoadedBytes;
  }

  get pieces(): number {
    return this.#pieces.length;
  }

  /** The commands that name a log version, including those that takeNewest() has returned. */
  get versionCommands(): readonly Uint8Array[] {
    return this.#changes.flatMap((entry) => (entry.kind === "command" ? [entry.command] : []));
  }

  /**
   * Adds the next entry of the files, which replaces the log from its index on. Returns false, and
   * adds nothing, if the entry before it is missing.
   */
  add(entry: Entry, record: RecordPlace): boolean {
    const { index } = entry;
    const next = (this.#pieces.at(-1)?.last ?? this.#start.at.index) + 1;
    if (index !== next) this.#open = undefined;
    if (index > next) return false;
    if (index < next) this.#truncate(index);
    if (index <= this.#start.at.index) return true;
    const piece = this.#pieceFor(index, record);
    piece.to = record.to;
    piece.last = index;
    piece.bytes += sizeOf(entry) + ENTRY_OBJECT_BYTES;
    if (entry.kind === "configuration") this.#changes.push(entry);
    else if (entry.kind === "command" && namesVersion(entry.command))
      this.#changes.push({ ...entry, command: entry.command.slice() });
    return true;
  }

  /**
   * Reads the newest entries, and removes their pieces. They are as many as fit in `maxLoadedBytes`,
   * and include all entries after `replayable`: a leader may replace those, or need them for the
   * quorum that commits the outcome of a script. `snapshot` is the position before them. Throws like
   * read().
   */
  *takeNewest(replayable: LogIndex): Pausable<{ snapshot: Snapshot; entries: Entry[] }> {
    const pieces = this.#pieces;
    let left = pieces.length;
    for (let bytes = 0; left > 0; left--) {
      const piece = pieces[left - 1]!;
      bytes += piece.bytes;
      if (bytes > this.#maxLoadedBytes && piece.last <= replayable) break;
    }
    const entries: Entry[] = [];
    for (let piece = left; piece < pieces.length; piece++) {
      for (const entry of this.read(piece)) entries.push(entry);
      yield;
    }
    pieces.length = left;
    if (left === 0) return { snapshot: this.#start, entries };
    const { index, term } = this.read(left - 1).at(-1)!;
    let { configuration } = this.#start;
    for (const change of this.#changes) {
      if (change.kind === "configuration" && change.index <= index) ({ configuration } = change);
    }
    return { snapshot: { at: { index, term }, configuration }, entries };
  }

  /** Returns the entries of a piece. Throws DataDamage, and the errors of Disk.read(). */
  read(piece: number): Entry[] {
    const { name, from, to, first, last } = this.#pieces[piece]!;
    const bytes = new Uint8Array(to - from);
    const reader = new RecordReader(bytes, this.#disk.read(name, from, bytes), this.#checksum, 0);
    const entries: Entry[] = [];
    for (let record = reader.next(); record !== undefined; record = reader.next()) {
      const { type, fields } = record;
      if (type !== RECORD.write) continue;
      readHardState(fields);
      for (let left = fields.u32(); left > 0; left--) {
        const entry = readEntry(fields);
        if (entry.index === first + entries.length && entry.index <= last) entries.push(entry);
      }
    }
    if (first + entries.length > last) return entries;
    throw damaged(this.#disk, `${name} is damaged from byte ${from + reader.at} on`);
  }

  #pieceFor(index: LogIndex, record: RecordPlace): Piece {
    const open = this.#open;
    const maxBytes = Math.min(PIECE_BYTES, this.#maxLoadedBytes);
    if (open?.name === record.name && (open.bytes < maxBytes || open.to === record.to)) return open;
    this.#open = { ...record, first: index, last: index, bytes: 0 };
    this.#pieces.push(this.#open);
    return this.#open;
  }

  #truncate(from: LogIndex): void {
    const [pieces, changes] = [this.#pieces, this.#changes];
    while (changes.length !== 0 && changes.at(-1)!.index >= from) changes.pop();
    while (pieces.length !== 0 && pieces.at(-1)!.first >= from) pieces.pop();
    if (pieces.length !== 0) pieces.at(-1)!.last = from - 1;
  }
}
