/**
 * A table from its files, as a node starts: everything is read and checked before the node serves,
 * and nothing of it is changed.
 */
import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { loadWithoutCeiling } from "./ceiling.ts";
import { DataDamage, damaged, damagedHead } from "./damage.ts";
import type { Disk } from "./disk.ts";
import { EntryReader, EntryRoom } from "./entries.ts";
import { EntryTaker, EntryTrap, type LoadLimits } from "./entry-taker.ts";
import {
  type Facts,
  fileName,
  HEAD,
  type Owner,
  type PersistedFile,
  persistedFiles,
  requireOwner,
} from "./files.ts";
import { isListed, requiredOf } from "./manifest.ts";

export interface Restored {
  /** What the files said last; undefined: there were none. */
  readonly facts: Facts | undefined;
  /** Whether surely nothing is missing that has left the node. */
  readonly isWhole: boolean;
  /** Of the last file of changes: its number and how much of it counts; 0: there is none. */
  readonly number: number;
  readonly before: number;
  /** Files that say nothing. */
  readonly unused: readonly string[];
  /** Records that were taken in; a key that was written several times counts as often. */
  readonly records: number;
  /** Bytes of the table's file, and of the changes behind it. */
  readonly tableBytes: number;
  readonly changedBytes: number;
  /** Files are damaged, and stay so until the whole table has been written. */
  readonly isDamaged?: boolean;
}

/**
 * Takes everything in that `disk` holds. Throws DataDamage where something of it is not there, or
 * not as it was written, RingletError DATA_FOREIGN (the files are somebody else's), DATA_HASH,
 * DATA_NEWER, DISK_FAILED, and OutOfMemory. The store is of no use then.
 */
export function restoreTable(
  store: EmbeddedStore,
  disk: Disk,
  own: Owner,
  log: Logger,
  limits?: LoadLimits,
): Restored {
  const room = new EntryRoom(store);
  return loadWithoutCeiling(store.kernel, () => {
    const restored = new Restoring(store, disk, own, room, new EntryTaker(store, limits)).run(log);
    room.release();
    return restored;
  });
}

/** A file of changes, and what it begins with. */
interface Changes extends PersistedFile {
  readonly facts: Facts;
}

class Restoring {
  readonly #store: EmbeddedStore;
  readonly #disk: Disk;
  readonly #own: Owner;
  readonly #room: EntryRoom;
  readonly #taker: EntryTaker;
  /** How long files must be at least, by name. */
  #required: ReadonlyMap<string, number> = new Map();
  /** Whether something is missing that has left the node, in a file that is not the last one. */
  #lacksEarlier = false;

  constructor(store: EmbeddedStore, disk: Disk, own: Owner, room: EntryRoom, taker: EntryTaker) {
    this.#store = store;
    this.#disk = disk;
    this.#own = own;
    this.#room = room;
    this.#taker = taker;
  }

  run(log: Logger): Restored {
    const files = persistedFiles(this.#disk.names());
    const table = files.findLast(({ kind }) => kind === "table");
    const all = files.filter(
      ({ kind, number }) => kind === "changes" && number >= (table?.number ?? 0),
    );
    const { changes, unused } = this.#begun(all);
    this.#requireAll(table, changes);
    const tableBytes = table === undefined ? 0 : this.#takeTable(table);
    let changedBytes = 0;
    let before = 0;
    /** The file before ends too soon: it is damaged, unless the power went before it was synced. */
    let torn: DataDamage | undefined;
    changes.forEach((file, index) => {
      const end = changes[index + 1]?.facts.before;
      before = this.#takeChanges(file, end, log);
      changedBytes += before;
      if (torn !== undefined && this.#taker.facts?.isBeforeSynced === true) throw torn;
      torn = end === undefined || before === end ? undefined : this.#corrupt(file, before);
    });
    const last = changes.at(-1);
    const { facts, isEnded } = this.#taker;
    const isSafe = facts?.isSafe === true;
    return {
      facts: last === undefined ? undefined : facts,
      isWhole: (isEnded || isSafe || this.#hadPower) && !this.#lacksEarlier,
      number: last?.number ?? table?.number ?? 0,
      records: this.#store.kernel.restoredRecords(),
      before,
      unused,
      tableBytes,
      changedBytes,
    };
  }

  /** Whether the machine has had its power since the file was begun that was read last. */
  get #hadPower(): boolean {
    const power = this.#taker.facts?.power;
    return power !== undefined && power === this.#disk.power;
  }

  /**
   * The files that count, and those that had only been begun when a process or the power ended:
   * nothing has left the node that builds on them. There are several where more than one process
   * came no further.
   */
  #begun(files: readonly PersistedFile[]): {
    changes: readonly Changes[];
    unused: readonly string[];
  } {
    const begun = files.map((file) => this.#begin(file));
    this.#required = requiredOf(this.#disk, begun.findLast((file) => file !== undefined)?.facts);
    this.#requireListed();
    const broken = begun.indexOf(undefined);
    const changes = begun.slice(0, broken === -1 ? undefined : broken) as Changes[];
    const rest = files.slice(changes.length);
    const wasUsed = ({ name }: PersistedFile): boolean => this.#required.has(name);
    if (rest.some((file) => wasUsed(file) || this.#saysSynced(file))) {
      throw this.#corrupt(rest[0]!, HEAD.length);
    }
    return { changes, unused: rest.map(({ name }) => name) };
  }

  /** A file with what it says first; undefined: it says nothing. */
  #begin(file: PersistedFile): Changes | undefined {
    const first = this.#reader(file).next();
    if (first === undefined) return undefined;
    this.#taker.facts = undefined;
    if (!this.#taker.take(first)) throw this.#corrupt(file, first.from);
    return { ...file, facts: this.#ownFacts(file) };
  }

  /** Whether a file says that it had been synced, or that those before it had. */
  #saysSynced(file: PersistedFile): boolean {
    const reader = this.#reader(file);
    if (reader.wasWhole(false)) return true;
    for (let entry = reader.next(); entry !== undefined; entry = reader.next()) {
      if (this.#taker.factsIn(entry).some(({ isBeforeSynced }) => isBeforeSynced)) return true;
    }
    return false;
  }

  /** Throws where it does not begin as such a file does. */
  #reader(file: PersistedFile, end?: number): EntryReader {
    const disk = this.#disk;
    const reader = new EntryReader(this.#store, disk, file.name, this.#room, end);
    if (reader.hasHead) return reader;
    if (reader.next() !== undefined || isListed(disk, file.name)) {
      throw damagedHead(disk, file.name);
    }
    throw new RingletError(
      "DATA_FOREIGN",
      `${disk.place}/${file.name} is not a file of this version of ringlet; nothing was changed. Give the node another directory`,
    );
  }

  /** What a file has said last of itself. */
  #ownFacts(file: PersistedFile): Facts {
    const { facts } = this.#taker;
    if (facts === undefined) throw this.#corrupt(file, HEAD.length);
    requireOwner(`${this.#disk.place}/${file.name}`, facts, this.#own);
    return facts;
  }

  #takeTable(file: PersistedFile): number {
    const reader = this.#reader(file);
    this.#takeAll(reader, file);
    this.#ownFacts(file);
    if (!this.#taker.isEnded || reader.position !== reader.size)
      throw this.#corrupt(file, reader.position);
    return reader.size;
  }

  /** `end`: how much of it counts, where that is known. Returns how much does. */
  #takeChanges(file: PersistedFile, end: number | undefined, log: Logger): number {
    const reader = this.#reader(file, end);
    this.#takeAll(reader, file);
    const { position, size } = reader;
    // What counts of an earlier file is known from the next one; the rest was under way when the
    // power went.
    const required = Math.min(this.#required.get(file.name) ?? 0, size);
    if (position < required) throw this.#corrupt(file, position);
    if (position === (end ?? size)) return position;
    if (reader.wasWhole(this.#hadPower)) throw this.#corrupt(file, position);
    this.#taker.isEnded = false;
    if (end !== undefined && this.#taker.facts?.isSafe !== true) this.#lacksEarlier = true;
    log.warn(
      `${file.name}: the last ${(end ?? size) - position} bytes are incomplete and were ignored, because the machine stopped while it wrote them.`,
    );
    return position;
  }

  #takeAll(reader: EntryReader, file: PersistedFile): void {
    try {
      const broken = this.#taker.takeAll(reader);
      if (broken !== undefined) throw this.#corrupt(file, broken);
    } catch (error) {
      if (!(error instanceof EntryTrap)) throw error;
      throw new DataDamage(
        "KERNEL_TRAP",
        `the kernel trapped (${error.message}) on the entry at byte ${error.from} of ${this.#disk.place}/${file.name}`,
      );
    }
  }

  /** What the folder should hold must be there, and as long as it was. */
  #requireListed(): void {
    const disk = this.#disk;
    const names = new Set(disk.names());
    for (const [name, bytes] of this.#required) {
      if (!names.has(name)) throw damaged(disk, `${name} is missing`);
      const size = disk.size(name);
      if (size < bytes) throw damaged(disk, `${name} has ${size} bytes, and had ${bytes}`);
    }
  }

  /** Changes are of no use without those before them. */
  #requireAll(table: PersistedFile | undefined, changes: readonly Changes[]): void {
    const first = table?.number ?? 1;
    const last = changes.at(-1)?.number ?? (table === undefined ? 0 : first);
    for (let number = first; number <= last; number++) {
      if (changes[number - first]?.number === number) continue;
      throw damaged(this.#disk, `${fileName("changes", number)} is missing`);
    }
  }

  #corrupt({ name }: PersistedFile, at: number): DataDamage {
    return damaged(this.#disk, `${name} is damaged from byte ${at} on`);
  }
}
