/**
 * Gives a node the synchronous disk and the Persistence that it expects, on top of a store that is
 * asynchronous. Both read from a copy that was loaded beforehand, and pass each change on as an
 * operation. The node's output waits until the operations are stored (commits.ts).
 */
import { RingletError } from "../../base/errors.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { DiskFile } from "../../store/disk/disk.ts";
import { SINGLE_FILE, type SingleFileDisk } from "../../store/disk/single-file.ts";
import { MemoryPersistence } from "../../store/memory-persistence.ts";
import type { Change } from "../../store/persistence.ts";
import type { Contents, Operation } from "./records.ts";

const FILE = "file:";
const ENTRY = "entry:";

const STORED_LATER = async (): Promise<void> => {};

export class DeferredDisk implements SingleFileDisk {
  readonly place = "IndexedDB";
  /** A constant boot ID. A write that is lost in a crash was never acknowledged. */
  readonly power = "held";
  readonly isDeferred = true;
  readonly sync = STORED_LATER;
  readonly syncNames = STORED_LATER;
  readonly #add: (operation: Operation) => void;
  /** The parts of each file. Those of the single file are dropped once it has been read. */
  readonly #files = new Map<string, Uint8Array[]>();

  constructor({ table, others }: Contents, add: (operation: Operation) => void) {
    this.#add = add;
    if (table.length !== 0) this.#files.set(SINGLE_FILE, [...table]);
    for (const [key, bytes] of others) {
      if (key.startsWith(FILE)) this.#files.set(key.slice(FILE.length), [bytes]);
    }
  }

  appendToSingleFile(bytes: Uint8Array): void {
    this.#add({ kind: "append", bytes: bytes.slice() });
  }

  replaceSingleFile(
    write: (append: (bytes: Uint8Array) => void) => void,
    isOptional: boolean,
  ): void {
    const parts: Uint8Array[] = [];
    write((bytes) => void parts.push(bytes.slice()));
    this.#files.set(SINGLE_FILE, []);
    this.#add({ kind: "snapshot", parts, isOptional });
  }

  replace(name: string, bytes: Uint8Array): void {
    const copy = bytes.slice();
    this.#files.set(name, [copy]);
    this.#add({ kind: "record", key: FILE + name, bytes: copy });
  }

  /** Frees the loaded copy of the single file. */
  finishReading(): void {
    this.#files.get(SINGLE_FILE)?.splice(0);
  }

  names(): readonly string[] {
    return [...this.#files.keys()];
  }

  size(name: string): number {
    return (this.#files.get(name) ?? []).reduce((sum, { length }) => sum + length, 0);
  }

  read(name: string, offset: number, into: Uint8Array): number {
    let skip = offset;
    let length = 0;
    for (const part of this.#files.get(name) ?? []) {
      if (length === into.length) break;
      if (skip < part.length) {
        const bytes = part.subarray(skip, skip + into.length - length);
        into.set(bytes, length);
        length += bytes.length;
      }
      skip = Math.max(0, skip - part.length);
    }
    return length;
  }

  /**
   * Creates a file that is not stored. The node creates only its reserve, which has no use here,
   * because a change that does not fit is undone.
   */
  create(name: string): DiskFile {
    this.#files.set(name, []);
    return this.open(name);
  }

  open(name: string): DiskFile {
    const append = (bytes: Uint8Array) => void this.#files.get(name)?.push(bytes.slice());
    return { append, sync: STORED_LATER, close: () => {} };
  }

  remove(name: string): void {
    this.#files.delete(name);
  }

  rename(from: string): void {
    throw new RingletError("DISK_FAILED", `a local database cannot rename ${from}`);
  }

  freeBytes(): number {
    return Number.POSITIVE_INFINITY;
  }
}

export class DeferredPersistence extends MemoryPersistence {
  readonly #add: (operation: Operation) => void;
  readonly #keys = new Set<string>();

  constructor({ others }: Contents, add: (operation: Operation) => void) {
    super();
    this.#add = add;
    for (const [name, value] of others) {
      if (!name.startsWith(ENTRY)) continue;
      this.#keys.add(name);
      void super.write([{ kind: "put", key: fromLatin1(name.slice(ENTRY.length)), value }]);
    }
  }

  override write(changes: readonly Change[]): Promise<void> {
    for (const change of changes) {
      if (change.kind === "clear") {
        const [from, to] = [nameOf(change.from), nameOf(change.to)];
        for (const key of this.#keys) if (key >= from && key < to) this.#store(key, undefined);
      } else {
        this.#store(nameOf(change.key), change.kind === "put" ? change.value.slice() : undefined);
      }
    }
    return super.write(changes);
  }

  #store(key: string, bytes: Uint8Array | undefined): void {
    if (bytes === undefined) this.#keys.delete(key);
    else this.#keys.add(key);
    this.#add({ kind: "record", key, bytes });
  }
}

const nameOf = (key: Uint8Array) => ENTRY + latin1(key);
