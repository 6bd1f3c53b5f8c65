/**
 * Validates a member's log and state files at startup, without modifying them. Only the newest
 * entries are loaded. The state and the older entries are read again when they are applied.
 */

import type { Crc32 } from "../../base/crc32.ts";
import type { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Pausable } from "../../base/pausable.ts";
import {
  readConfiguration,
  readEntry,
  readSnapshot,
  writeConfiguration,
  writeSnapshot,
} from "../../group/links/packets.ts";
import type { PersistedGroup } from "../../group/storage/group-store.ts";
import type { Configuration } from "../../raft/configuration.ts";
import type { Snapshot } from "../../raft/entry.ts";
import type { LogIndex, NodeId } from "../../raft/position.ts";
import type { HardState } from "../../raft/ready.ts";
import { damaged } from "../../store/disk/damage.ts";
import type { Disk } from "../../store/disk/disk.ts";
import { FileRecords } from "./file-records.ts";
import { RECORD, readHardState, type StrictFile, strictFiles, writeHardState } from "./records.ts";
import { StoredEntries } from "./stored-entries.ts";
import { findState, type StoredState } from "./stored-state.ts";

/** The first record of a log file. */
export interface LogBegin {
  readonly id: NodeId;
  /** The configuration with which the group was founded. */
  readonly founders: Configuration;
  /** The position at which this member's first log file starts. */
  readonly base: Snapshot;
  readonly state: HardState;
  /** The value of Disk.power when the file was started. A change indicates a power loss. */
  readonly power: string | undefined;
  /** Whether every write is synced before the member acknowledges it. */
  readonly isSafe: boolean;
  /**
   * The number of the previous log file, or 0 if there is none. `before` is its valid length in
   * bytes.
   */
  readonly previous: number;
  readonly before: number;
}

/** The last recorded length of the current log file. If `number` is 0, no log file is expected. */
export interface NotedLog {
  readonly number: number;
  readonly written: number;
  readonly synced: number;
}

/** The state on the disk, and the committed entries after it that were not loaded. */
export interface Stored extends StoredState {
  readonly entries?: StoredEntries;
}

/** `snapshot` is the position at which `stored` ends, and `parts` is empty. */
export interface FoundLog extends PersistedGroup, Pick<LogBegin, "base"> {
  readonly stored: Required<Stored>;
  /** The log files in use, each with the highest index ever written to it. */
  readonly logs: readonly { readonly number: number; readonly last: LogIndex }[];
  /** The valid length of the last log file, in bytes. */
  readonly length: number;
  /** Whether entries that this member has acknowledged may be missing. */
  readonly mayLack: boolean;
}

export interface ReadingParts {
  readonly disk: Disk;
  readonly checksum: Crc32;
  readonly noted: NotedLog | undefined;
  /** Whether to cut the log before its first unreadable record. */
  readonly isLenient: boolean;
  /** Returns the limit for the entries to load, given the size of all files, in bytes. */
  maxLoadedBytes(filesBytes: number): number;
}

/** The bytes that are parsed from a log between two chances to pause. */
const STEP_BYTES = 64 * 1024;

/** Returns the state with which a member resumes, and the entries to apply before the loaded ones. */
export const storedOf = (persisted: PersistedGroup | FoundLog): Stored =>
  "stored" in persisted
    ? persisted.stored
    : { snapshot: persisted.snapshot, parts: persisted.parts, keyCounts: [] };

export function writeBegin(writer: FieldWriter, begin: LogBegin): void {
  writer.text(begin.id);
  writeConfiguration(writer, begin.founders);
  writeSnapshot(writer, begin.base);
  writeHardState(writer, begin.state);
  writer.text(begin.power ?? "").u8(begin.isSafe ? 1 : 0);
  writer.integer(begin.previous).integer(begin.before);
}

function readBegin(fields: FieldReader): LogBegin {
  const who = { id: fields.text(), founders: readConfiguration(fields) };
  const from = { base: readSnapshot(fields), state: readHardState(fields) };
  const power = fields.text();
  const isSafe = fields.u8() === 1;
  const [previous, before] = [fields.integer(), fields.integer()];
  return { ...who, ...from, power: power === "" ? undefined : power, isSafe, previous, before };
}

/**
 * Reads the log and the state. Returns undefined if the member has none.
 * Throws DataDamage if data is missing or corrupt, and RingletError DISK_FAILED.
 */
export function* readLog(parts: ReadingParts): Pausable<FoundLog | undefined> {
  const { disk, noted } = parts;
  const files = strictFiles(disk.names());
  if (files.length === 0 && (noted === undefined || noted.number === 0)) return undefined;
  return yield* new LogFiles(parts).read(files);
}

interface BegunLog extends StrictFile {
  readonly begin: LogBegin;
}

class LogFiles {
  readonly #parts: ReadingParts;
  #state!: HardState;
  #entries!: StoredEntries;
  #replayable: LogIndex = 0;
  #isSafe = false;
  #isEnded = false;

  constructor(parts: ReadingParts) {
    this.#parts = parts;
  }

  *read(files: readonly StrictFile[]): Pausable<FoundLog> {
    const { disk, checksum, noted, maxLoadedBytes } = this.#parts;
    const newest = files.findLast(({ kind }) => kind === "state");
    const state = newest && (yield* findState(disk, newest.name, checksum));
    const all = yield* this.#begun(files.filter(({ kind }) => kind === "log"));
    const logs = all.filter(({ number }) => state === undefined || number >= state.since);
    const [first] = logs;
    const isWhole =
      first !== undefined &&
      (state === undefined ? first.begin.previous === 0 : first.number === state.since);
    if (!isWhole) throw this.#damage("a log of the strict databases is missing");
    if ((noted?.number ?? 0) > logs.at(-1)!.number) {
      throw this.#damage("the last log of the strict databases is missing");
    }
    const { id, founders, base } = first.begin;
    const { snapshot = base, parts = [], keyCounts = [] } = state ?? {};
    const filesBytes = files.reduce((sum, { name }) => sum + disk.size(name), 0);
    this.#entries = new StoredEntries(disk, checksum, snapshot, maxLoadedBytes(filesBytes));
    let length = 0;
    const ends: { number: number; last: LogIndex }[] = [];
    for (const [index, log] of logs.entries()) {
      const next = logs[index + 1]?.begin;
      if (next !== undefined && next.previous !== log.number) {
        throw this.#damage(`the log after ${log.name} is missing`);
      }
      const last = yield* this.#readEntries(log, next?.before);
      length = last.length;
      ends.push({ number: log.number, last: last.index });
    }
    const hadPower = this.#hadPower(logs.at(-1)!);
    return {
      id,
      founders,
      base,
      state: this.#state,
      ...(yield* this.#entries.takeNewest(Math.min(this.#replayable, this.#state.committed))),
      parts: [],
      stored: { snapshot, parts, keyCounts, entries: this.#entries },
      logs: ends,
      length,
      mayLack: !hadPower && !this.#isSafe && !this.#isEnded,
    };
  }

  /**
   * Reads the first record of each log file. The last files may lack that record if the node
   * stopped just after creating them.
   */
  *#begun(files: readonly StrictFile[]): Pausable<readonly BegunLog[]> {
    const logs: BegunLog[] = [];
    let unused: StrictFile | undefined;
    for (const file of files) {
      const reader = new FileRecords(this.#parts.disk, file.name, this.#parts.checksum);
      const record = reader.hasHead ? reader.next() : undefined;
      if (record?.type !== RECORD.begin) unused ??= file;
      else if (unused !== undefined)
        throw this.#damage(`${unused.name} is damaged at its beginning`);
      else logs.push({ ...file, begin: readBegin(record.fields) });
      yield;
    }
    if (unused !== undefined && this.#requiredOf(unused, true) > 0) {
      throw this.#damage(`${unused.name} is damaged at its beginning`);
    }
    return logs;
  }

  /** Adds the entries of a log file to the index. `end` is the valid length of the file, if known. */
  *#readEntries(log: BegunLog, end?: number): Pausable<{ length: number; index: LogIndex }> {
    const { disk, checksum, isLenient } = this.#parts;
    const { name, begin } = log;
    if (end !== undefined && end > disk.size(name)) throw this.#damage(`${name} is too short`);
    const reader = new FileRecords(disk, name, checksum, end);
    reader.next();
    this.#state = begin.state;
    this.#isSafe = begin.isSafe;
    // A clean shutdown in the previous file says nothing about writes that this file has lost.
    this.#isEnded = false;
    let index = 0;
    let pausedAt = 0;
    for (;;) {
      const from = reader.at;
      const record = reader.next();
      if (record === undefined) break;
      const { type, fields } = record;
      this.#isEnded = type === RECORD.end;
      if (type === RECORD.mode) this.#isSafe = fields.u8() === 1;
      if (type !== RECORD.write) continue;
      this.#state = readHardState(fields);
      const place = { name, from, to: reader.at };
      for (let left = fields.u32(); left > 0; left--) {
        const entry = readEntry(fields);
        index = Math.max(index, entry.index);
        if (this.#entries.add(entry, place) || isLenient) continue;
        throw this.#damage(`${name} is missing the entry before ${entry.index}`);
      }
      const replayable = fields.isAtEnd ? this.#state.committed : fields.integer();
      this.#replayable = Math.max(this.#replayable, replayable);
      if (reader.at - pausedAt < STEP_BYTES) continue;
      pausedAt = reader.at;
      yield;
    }
    if (!reader.isAtEnd && !isLenient) this.#requireTorn(log, reader, end !== undefined);
    return { length: reader.at, index };
  }

  /** Throws unless the unreadable tail can be a torn write from a crash or a power loss. */
  #requireTorn(log: BegunLog, reader: FileRecords, isComplete: boolean): void {
    const hadPower = this.#hadPower(log);
    const isTorn = reader.at >= this.#requiredOf(log, hadPower) && (!hadPower || reader.isCutOff);
    if (isComplete || !isTorn) {
      throw this.#damage(`${log.name} is damaged from byte ${reader.at} on`);
    }
  }

  /** Returns the minimum number of bytes that a log file must have. */
  #requiredOf({ number }: StrictFile, hadPower: boolean): number {
    const { noted } = this.#parts;
    if (noted?.number !== number) return 0;
    return hadPower ? noted.written : noted.synced;
  }

  #hadPower({ begin: { power } }: BegunLog): boolean {
    return power !== undefined && power === this.#parts.disk.power;
  }

  #damage = (what: string) => damaged(this.#parts.disk, what);
}
