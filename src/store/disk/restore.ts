/**
 * Loads a table from its files at startup. All files are read and verified before the node serves
 * clients, and none is modified.
 */

import { RingletError } from "../../base/errors.ts";
import type { Logger } from "../../base/logger.ts";
import type { Pausable } from "../../base/pausable.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { loadingWithoutCeiling } from "./ceiling.ts";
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
  /** The most recent metadata in the files. Undefined if there were no files. */
  readonly facts: Facts | undefined;
  /** True if the files certainly contain every change that became visible outside the node. */
  readonly isWhole: boolean;
  /** The number of the last changes file, or 0 if there is none. `before` is its valid length. */
  readonly number: number;
  readonly before: number;
  /** The files that were created but hold no data. */
  readonly unused: readonly string[];
  /** The number of records loaded. A key counts once for each time that it was written. */
  readonly records: number;
  /** The size of the table file in bytes. `changedBytes` is the size of the later changes. */
  readonly tableBytes: number;
  readonly changedBytes: number;
  /** True if the files are damaged. They remain so until the whole table has been rewritten. */
  readonly isDamaged?: boolean;
}

/**
 * Loads all data from `disk` into the store. Throws DataDamage if data is missing or altered,
 * OutOfMemory, or RingletError DATA_FOREIGN (the files belong to another node), DATA_HASH,
 * DATA_NEWER or DISK_FAILED. The store must not be used after an error.
 */
export function restoreTable(
  store: EmbeddedStore,
  disk: Disk,
  own: Owner,
  log: Logger,
  limits?: LoadLimits,
): Pausable<Restored> {
  function* load(): Pausable<Restored> {
    const room = new EntryRoom(store);
    const taker = new EntryTaker(store, limits);
    taker.beginFiles();
    const restored = yield* new Restoring(store, disk, own, room, taker).run(log);
    yield* taker.endFiles();
    room.release();
    return restored;
  }
  return loadingWithoutCeiling(store.kernel, load());
}

/** A changes file and its initial metadata. */
interface Changes extends PersistedFile {
  readonly facts: Facts;
}

class Restoring {
  readonly #store: EmbeddedStore;
  readonly #disk: Disk;
  readonly #own: Owner;
  readonly #room: EntryRoom;
  readonly #taker: EntryTaker;
  /** The minimum length of each file, by name. */
  #required: ReadonlyMap<string, number> = new Map();
  /** True if a file other than the last is missing changes that became visible outside the node. */
  #lacksEarlier = false;

  constructor(store: EmbeddedStore, disk: Disk, own: Owner, room: EntryRoom, taker: EntryTaker) {
    this.#store = store;
    this.#disk = disk;
    this.#own = own;
    this.#room = room;
    this.#taker = taker;
  }

  *run(log: Logger): Pausable<Restored> {
    const files = persistedFiles(this.#disk.names());
    const table = files.findLast(({ kind }) => kind === "table");
    const all = files.filter(
      ({ kind, number }) => kind === "changes" && number >= (table?.number ?? 0),
    );
    const { changes, unused } = this.#begun(all);
    this.#requireAll(table, changes);
    const tableBytes = table === undefined ? 0 : yield* this.#takeTable(table);
    let changedBytes = 0;
    let before = 0;
    /**
     * Set if the previous file ends early. That is damage, unless the power failed before it was
     * synced.
     */
    let torn: DataDamage | undefined;
    for (const [index, file] of changes.entries()) {
      // Only the first file of a process starts before the earlier files have been synced.
      if (!file.facts.isBeforeSynced) yield* this.#taker.endRun();
      const end = changes[index + 1]?.facts.before;
      before = yield* this.#takeChanges(file, end, log);
      changedBytes += before;
      if (torn !== undefined && this.#taker.facts?.isBeforeSynced === true) throw torn;
      torn = end === undefined || before === end ? undefined : this.#corrupt(file, before);
    }
    const last = changes.at(-1);
    const { facts, isEnded } = this.#taker;
    const isSafe = facts?.isSafe === true;
    const snapshotBytes = facts?.snapshot?.bytes;
    if (snapshotBytes === 0) throw this.#corrupt(last!, before);
    return {
      facts: last === undefined ? undefined : facts,
      isWhole: (isEnded || isSafe || this.#hadPower) && !this.#lacksEarlier,
      number: last?.number ?? table?.number ?? 0,
      records: this.#store.kernel.restoredRecords(),
      before,
      unused,
      tableBytes: snapshotBytes ?? tableBytes,
      changedBytes: changedBytes - (snapshotBytes ?? 0),
    };
  }

  /** True if there has been no power failure since the most recently read file was started. */
  get #hadPower(): boolean {
    const power = this.#taker.facts?.power;
    return power !== undefined && power === this.#disk.power;
  }

  /**
   * Separates the changes files that hold data from those that had only been created when the
   * process stopped or the power failed. No output depends on the latter. There can be several of
   * them if several runs in a row stopped that early.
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

  /** Reads a file's initial metadata. Returns undefined if the file has no intact first entry. */
  #begin(file: PersistedFile): Changes | undefined {
    const first = this.#reader(file).first();
    if (first === undefined) return undefined;
    this.#taker.facts = undefined;
    if (!this.#taker.take(first)) throw this.#corrupt(file, first.from);
    return { ...file, facts: this.#ownFacts(file) };
  }

  /** Returns true if a file records that it, or the files before it, had been synced. */
  #saysSynced(file: PersistedFile): boolean {
    const reader = this.#reader(file);
    if (reader.wasWhole(false)) return true;
    for (let entry = reader.next(); entry !== undefined; entry = reader.next()) {
      if (this.#taker.factsIn(entry).some(({ isBeforeSynced }) => isBeforeSynced)) return true;
    }
    return false;
  }

  /** Opens a file for reading. Throws if the file has a wrong header. */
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

  /**
   * Returns the most recent metadata of a file, after checking that the file belongs to this node.
   */
  #ownFacts(file: PersistedFile): Facts {
    const { facts } = this.#taker;
    if (facts === undefined) throw this.#corrupt(file, HEAD.length);
    requireOwner(`${this.#disk.place}/${file.name}`, facts, this.#own, this.#store.advice);
    return facts;
  }

  *#takeTable(file: PersistedFile): Pausable<number> {
    const reader = this.#reader(file);
    yield* this.#takeAll(reader, file);
    this.#ownFacts(file);
    if (!this.#taker.isEnded || reader.position !== reader.size)
      throw this.#corrupt(file, reader.position);
    return reader.size;
  }

  /** Loads a changes file, and returns its valid length. `end` is the expected length, if known. */
  *#takeChanges(file: PersistedFile, end: number | undefined, log: Logger): Pausable<number> {
    const reader = this.#reader(file, end);
    yield* this.#takeAll(reader, file);
    const { position, size } = reader;
    // The next file records the valid length of this one. Anything beyond that length was being
    // written when the power failed.
    const required = Math.min(this.#required.get(file.name) ?? 0, size);
    if (position < required) throw this.#corrupt(file, position);
    if (position === (end ?? size)) return position;
    // A single file is written in transactions, so it never has a torn write.
    const isSingle = this.#taker.facts?.snapshot !== undefined;
    if (isSingle || reader.wasWhole(this.#hadPower)) throw this.#corrupt(file, position);
    this.#taker.isEnded = false;
    if (end !== undefined && this.#taker.facts?.isSafe !== true) this.#lacksEarlier = true;
    log.warn(
      `${file.name}: the last ${(end ?? size) - position} bytes are incomplete and were ignored, because the machine stopped while it wrote them.`,
    );
    return position;
  }

  *#takeAll(reader: EntryReader, file: PersistedFile): Pausable<void> {
    try {
      const broken = yield* this.#taker.takeAll(reader);
      if (broken !== undefined) throw this.#corrupt(file, broken);
    } catch (error) {
      if (!(error instanceof EntryTrap)) throw error;
      throw new DataDamage(
        "KERNEL_TRAP",
        `the kernel trapped (${error.message}) on the entry at byte ${error.from} of ${this.#disk.place}/${file.name}`,
        this.#disk.advice,
      );
    }
  }

  /** Throws unless every file in the manifest exists and has at least its recorded length. */
  #requireListed(): void {
    const disk = this.#disk;
    const names = new Set(disk.names());
    for (const [name, bytes] of this.#required) {
      if (!names.has(name)) throw damaged(disk, `${name} is missing`);
      const size = disk.size(name);
      if (size < bytes) throw damaged(disk, `${name} has ${size} bytes, and had ${bytes}`);
    }
  }

  /** Throws if a changes file is missing, because the later ones are useless without it. */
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
