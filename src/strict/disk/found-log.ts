/** Reads and validates a member's log and state files at startup, without modifying them. */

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
import type { Entry, Snapshot } from "../../raft/entry.ts";
import type { LogIndex, NodeId } from "../../raft/position.ts";
import type { HardState } from "../../raft/ready.ts";
import { damaged } from "../../store/disk/damage.ts";
import type { Disk } from "../../store/disk/disk.ts";
import { RECORD, RecordReader, type StrictFile, strictFiles } from "./records.ts";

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

export interface FoundLog extends PersistedGroup, Pick<LogBegin, "base"> {
  /** The log files in use, each with the highest index ever written to it. */
  readonly logs: readonly { readonly number: number; readonly last: LogIndex }[];
  /** The valid length of the last log file, in bytes. */
  readonly length: number;
  /** Whether entries that this member has acknowledged may be missing. */
  readonly mayLack: boolean;
}

const NO_VOTE = "";
/** The bytes that are read from a file, and parsed from a log, between two chances to pause. */
const READ_BYTES = 2 * 1024 * 1024;
const STEP_BYTES = 64 * 1024;

export function writeHardState(writer: FieldWriter, { term, vote, committed }: HardState): void {
  writer
    .integer(term)
    .text(vote ?? NO_VOTE)
    .integer(committed);
}

function readHardState(fields: FieldReader): HardState {
  const [term, vote, committed] = [fields.integer(), fields.text(), fields.integer()];
  return { term, vote: vote === NO_VOTE ? undefined : vote, committed };
}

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
 * Reads the log and the state. Returns undefined if the member has none. With `isLenient`, the log
 * is cut before the first unreadable record.
 * Throws DataDamage if data is missing or corrupt, and RingletError DISK_FAILED.
 */
export function* readLog(
  disk: Disk,
  noted: NotedLog | undefined,
  isLenient: boolean,
): Pausable<FoundLog | undefined> {
  const files = strictFiles(disk.names());
  if (files.length === 0 && (noted === undefined || noted.number === 0)) return undefined;
  return yield* new LogFiles(disk, noted, isLenient).read(files);
}

interface BegunLog extends StrictFile {
  readonly bytes: Uint8Array;
  readonly begin: LogBegin;
}

class LogFiles {
  readonly #disk: Disk;
  readonly #noted: NotedLog | undefined;
  readonly #isLenient: boolean;
  #snapshot!: Snapshot;
  #state!: HardState;
  #entries: Entry[] = [];
  #isSafe = false;
  #isEnded = false;

  constructor(disk: Disk, noted: NotedLog | undefined, isLenient: boolean) {
    this.#disk = disk;
    this.#noted = noted;
    this.#isLenient = isLenient;
  }

  *read(files: readonly StrictFile[]): Pausable<FoundLog> {
    const newest = files.findLast(({ kind }) => kind === "state");
    const state = newest && (yield* this.#readState(newest));
    const all = yield* this.#begun(files.filter(({ kind }) => kind === "log"));
    const logs = all.filter(({ number }) => state === undefined || number >= state.since);
    const [first] = logs;
    const isWhole =
      first !== undefined &&
      (state === undefined ? first.begin.previous === 0 : first.number === state.since);
    if (!isWhole) throw this.#damage("a log of the strict databases is missing");
    if ((this.#noted?.number ?? 0) > logs.at(-1)!.number) {
      throw this.#damage("the last log of the strict databases is missing");
    }
    const { id, founders, base } = first.begin;
    this.#snapshot = state?.snapshot ?? base;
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
      snapshot: this.#snapshot,
      parts: state?.parts ?? [],
      entries: this.#entries,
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
      const bytes = yield* this.#bytesOf(file);
      const reader = new RecordReader(bytes);
      const record = reader.hasHead ? reader.next() : undefined;
      if (record?.type !== RECORD.begin) unused ??= file;
      else if (unused !== undefined)
        throw this.#damage(`${unused.name} is damaged at its beginning`);
      else logs.push({ ...file, bytes, begin: readBegin(record.fields) });
    }
    if (unused !== undefined && this.#requiredOf(unused, true) > 0) {
      throw this.#damage(`${unused.name} is damaged at its beginning`);
    }
    return logs;
  }

  /** Reads the entries of a log file. `end` is the valid length of the file, if known. */
  *#readEntries(log: BegunLog, end?: number): Pausable<{ length: number; index: LogIndex }> {
    const { bytes, begin } = log;
    if (end !== undefined && end > bytes.length) throw this.#damage(`${log.name} is too short`);
    const reader = new RecordReader(bytes, end);
    reader.next();
    this.#state = begin.state;
    this.#isSafe = begin.isSafe;
    // A clean shutdown in the previous file says nothing about writes that this file has lost.
    this.#isEnded = false;
    let index = 0;
    let pausedAt = 0;
    for (let record = reader.next(); record !== undefined; record = reader.next()) {
      const { type, fields } = record;
      this.#isEnded = type === RECORD.end;
      if (type === RECORD.mode) this.#isSafe = fields.u8() === 1;
      if (type !== RECORD.write) continue;
      this.#state = readHardState(fields);
      for (let left = fields.u32(); left > 0; left--) {
        const entry = readEntry(fields);
        index = Math.max(index, entry.index);
        this.#take(entry, log);
      }
      if (reader.at - pausedAt < STEP_BYTES) continue;
      pausedAt = reader.at;
      yield;
    }
    if (!reader.isAtEnd && !this.#isLenient) this.#requireTorn(log, reader, end !== undefined);
    return { length: reader.at, index };
  }

  #take(entry: Entry, { name }: StrictFile): void {
    const at = entry.index - this.#snapshot.at.index - 1;
    if (at < 0) {
      // The snapshot covers this entry, but the entry still replaces all later entries read so far.
      this.#entries.length = 0;
      return;
    }
    if (at > this.#entries.length) {
      if (this.#isLenient) return;
      throw this.#damage(`${name} is missing the entry before ${entry.index}`);
    }
    this.#entries.length = at;
    this.#entries.push(entry);
  }

  /** Throws unless the unreadable tail can be a torn write from a crash or a power loss. */
  #requireTorn(log: BegunLog, reader: RecordReader, isComplete: boolean): void {
    const hadPower = this.#hadPower(log);
    const isTorn = reader.at >= this.#requiredOf(log, hadPower) && (!hadPower || reader.isCutOff);
    if (isComplete || !isTorn) {
      throw this.#damage(`${log.name} is damaged from byte ${reader.at} on`);
    }
  }

  /** Returns the minimum number of bytes that a log file must have. */
  #requiredOf({ number }: StrictFile, hadPower: boolean): number {
    const noted = this.#noted;
    if (noted?.number !== number) return 0;
    return hadPower ? noted.written : noted.synced;
  }

  #hadPower({ begin: { power } }: BegunLog): boolean {
    return power !== undefined && power === this.#disk.power;
  }

  *#readState(file: StrictFile) {
    const reader = new RecordReader(yield* this.#bytesOf(file));
    const found = { [RECORD.head]: [], [RECORD.part]: [], [RECORD.change]: [] } as Record<
      number,
      Uint8Array[]
    >;
    let state: FieldReader | undefined;
    let record = reader.hasHead ? reader.next() : undefined;
    for (; record !== undefined && record.type !== RECORD.end; record = reader.next()) {
      if (record.type === RECORD.state) state = record.fields;
      else found[record.type]?.push(record.fields.bytes());
      yield;
    }
    const parts = [RECORD.head, RECORD.part, RECORD.change].flatMap((type) => found[type]!);
    const isWhole = record?.fields.u32() === parts.length && reader.isAtEnd;
    if (state === undefined || !isWhole) {
      throw this.#damage(`${file.name} is damaged from byte ${reader.at} on`);
    }
    return { snapshot: readSnapshot(state), since: state.integer(), parts };
  }

  *#bytesOf({ name }: StrictFile): Pausable<Uint8Array> {
    const bytes = new Uint8Array(this.#disk.size(name));
    for (let at = 0; ; at += READ_BYTES) {
      const length = this.#disk.read(name, at, bytes.subarray(at, at + READ_BYTES));
      if (length < READ_BYTES) return bytes.subarray(0, at + length);
      yield;
    }
  }

  #damage = (what: string) => damaged(this.#disk, what);
}
