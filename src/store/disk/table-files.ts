/**
 * The files of a table that outlives its process: the one that changes go to now, those before it,
 * and the manifest that lists them.
 */
import { RingletError } from "../../base/errors.ts";
import type { EmbeddedStore } from "../embedded-store.ts";
import { ChangesFile } from "./changes-file.ts";
import type { Disk, DiskFile } from "./disk.ts";
import { EntryRoom } from "./entries.ts";
import {
  DRAFT_END,
  type Facts,
  factsFrame,
  fileName,
  HEAD,
  type Owner,
  persistedFiles,
  UNUSED_END,
} from "./files.ts";
import { ListedFiles } from "./listed-files.ts";
import type { Restored } from "./restore.ts";

/** What a member of a ring says of what it holds: see Facts. */
export type MemberFacts = Pick<Facts, "epoch" | "since" | "ranges">;

export interface TableFilesParts {
  readonly store: EmbeddedStore;
  readonly disk: Disk;
  readonly owner: Owner;
  /** Whether nothing may leave the node now before it is synced. */
  isSafe(): boolean;
  /** Gives up the room that is kept for a full disk; false: there is none. */
  releaseReserve(): boolean;
}

/** What is written while one file follows another. */
export interface Flushing {
  /** Writes what has changed; false: it could not. */
  flush(): boolean;
  /** Whether a sync has failed: what the system says of the file then is worth nothing. */
  isDoubtful(): boolean;
}

export class TableFiles {
  readonly #parts: TableFilesParts;
  readonly #room: EntryRoom;
  readonly #listed: ListedFiles;
  #facts: Facts;
  #changes: ChangesFile;

  /**
   * Begins the file behind those that restoreTable() has read. Throws RingletError DISK_FULL,
   * DISK_FAILED.
   */
  constructor(parts: TableFilesParts, restored: Restored, member: MemberFacts) {
    const { disk, owner, store } = parts;
    this.#parts = parts;
    this.#room = new EntryRoom(store);
    for (const name of disk.names()) if (name.endsWith(DRAFT_END)) disk.remove(name);
    // The last one first: what a loss of power undoes of this is the end of it.
    for (const name of [...restored.unused].reverse()) disk.rename(name, `${name}${UNUSED_END}`);
    const { epoch, since, ranges } = member;
    this.#facts = {
      ...owner,
      power: disk.power,
      isSafe: parts.isSafe(),
      before: restored.number === 0 ? undefined : restored.before,
      isBeforeSynced: false,
      isListed: false,
      epoch,
      since,
      ranges,
    };
    this.#listed = new ListedFiles(disk, !store.hasRingKernel);
    this.#changes = this.#beginFirst(restored.number + 1);
  }

  /** The file that changes go to now. */
  get changes(): ChangesFile {
    return this.#changes;
  }

  /** What a file begins with. */
  get facts(): Uint8Array {
    return factsFrame(this.#facts);
  }

  /** Resolves when the disk has the first file. Rejects with RingletError DISK_FAILED. */
  async begin(): Promise<void> {
    await this.#changes.sync();
    await this.#parts.disk.syncNames();
    this.#facts = { ...this.#facts, isBeforeSynced: true };
  }

  /**
   * Has the manifest know of the files, and the changes of the manifest. Rejects with RingletError
   * DISK_FULL, DISK_FAILED.
   */
  async list(): Promise<void> {
    await this.#listed.save(this.#changes);
    if (this.#facts.isListed === true) return;
    this.#facts = { ...this.#facts, isListed: true };
    this.tellFacts();
  }

  /** Writes the ring format to the manifest. Rejects with RingletError DISK_FULL or DISK_FAILED. */
  storeRingFormat(format: number): Promise<void> {
    this.#listed.ringFormat = format;
    return this.#listed.save(this.#changes);
  }

  /** Has the changes say what the file began with, as it is now. */
  tellFacts(): void {
    this.#parts.store.changes.put(this.facts);
  }

  /** What this member of a ring holds has become something else. */
  note(member: MemberFacts): void {
    this.#facts = { ...this.#facts, ...member };
    this.tellFacts();
  }

  /** Notes how long the changes are by now; to be called now and then. */
  noteLength(): void {
    this.#listed.note(this.#changes);
  }

  /** Begins another file of changes, when those before it are safe. */
  async turnOver({ flush, isDoubtful }: Flushing): Promise<void> {
    const { disk } = this.#parts;
    const old = this.#changes;
    const name = fileName("changes", old.number + 1);
    const file = this.#create(name);
    try {
      await file.sync();
      await disk.syncNames();
      // A file that is not the last one must be whole after a loss of power.
      while (!isDoubtful()) {
        if (!flush()) throw new RingletError("DISK_FULL", "the changes cannot be written");
        if (old.isSynced) break;
        await old.sync();
      }
      this.#facts = {
        ...this.#facts,
        isSafe: this.#parts.isSafe(),
        before: old.written,
        isBeforeSynced: true,
      };
      this.#changes = this.#begin(file, old.number + 1);
    } catch (error) {
      file.close();
      disk.remove(name);
      throw error;
    }
    old.close();
    const { name: oldName, number } = old;
    const safeBytes = isDoubtful() ? old.synced : old.written;
    this.#listed.done({ kind: "changes", number, name: oldName }, safeBytes);
    // A table is of no use without the file of what has changed meanwhile.
    await this.#changes.sync();
    await this.list();
  }

  /**
   * The whole table has been written beside the changes with its number: those before it are needed
   * no more.
   */
  async tableWritten(number: number, bytes: number): Promise<void> {
    const { disk } = this.#parts;
    this.#listed.done({ kind: "table", number, name: fileName("table", number) }, bytes);
    this.#listed.forgetBefore(number);
    // What it names must be there, whenever the process ends.
    await this.list();
    for (const old of persistedFiles(disk.names())) if (old.number < number) disk.remove(old.name);
  }

  /**
   * What the process before has written may not be synced; all that builds on it waits for that.
   */
  #beginFirst(number: number): ChangesFile {
    const { disk } = this.#parts;
    const name = fileName("changes", number);
    const earlier = persistedFiles(disk.names());
    const syncBefore = async () => {
      for (const file of earlier) await disk.sync(file.name);
    };
    try {
      return this.#begin(this.#create(name), number, syncBefore);
    } catch (error) {
      if (this.#parts.disk.names().includes(name)) this.#parts.disk.remove(name);
      // A full disk is no reason not to answer reads.
      if (!this.#parts.releaseReserve()) throw error;
      return this.#begin(this.#create(name), number, syncBefore);
    }
  }

  #create(name: string): DiskFile {
    const file = this.#parts.disk.create(name);
    file.append(new TextEncoder().encode(HEAD));
    return file;
  }

  /** Writes what a file begins with. */
  #begin(file: DiskFile, number: number, syncBefore?: () => Promise<void>): ChangesFile {
    const entry = this.#room.seal([this.facts]);
    file.append(entry);
    const length = HEAD.length + entry.length;
    return new ChangesFile(number, file, length, this.#facts.isSafe, syncBefore);
  }

  async close(): Promise<void> {
    this.#changes.close();
    await this.#listed.save(this.#changes).catch(() => {});
    this.#listed.close();
  }
}
