// Reads and writes values of module types. Such a value consists of named elements, which the kernel
// stores, persists and merges like the fields of a hash.

import { wrongType } from "../command.ts";
import type { Database, Entry, Key } from "../database.ts";
import { Elements } from "../elements.ts";
import type { ValueType } from "./value-type.ts";

const PAGE_BYTES = 65536;
/**
 * The kernel stores a large value a few bytes after the start of a page. On AMD processors, older
 * versions of glibc copy 15 times slower if the offset of the source is up to 31 bytes lower.
 */
const SKEW_BYTES = 256;
const NOTHING = new Uint8Array(0);

/** The value at a key, which may be missing. The key must stay in linear memory while it is used. */
export class ModuleValue {
  readonly #database: Database;
  readonly #key: Key;
  readonly #kind: number;

  /** Counts as an access to the key. Throws WRONGTYPE if the key holds another type. */
  constructor(database: Database, key: Key, type: ValueType) {
    findOfType(database, key, type);
    this.#database = database;
    this.#key = key;
    this.#kind = type.kind;
  }

  /** The number of elements, which is 0 if the key does not exist. */
  get size(): number {
    return this.elements().size;
  }

  /** Opens the elements for reading, until the next write or the next use of another key. */
  elements(): Elements {
    return new Elements(this.#database.store, this.#database.index, this.#key);
  }

  /** Returns a copy of an element's value. */
  get(name: Uint8Array): Uint8Array | undefined {
    return this.#placed(name, NOTHING, (placed) => this.elements().find(placed)?.value);
  }

  /**
   * Adds or replaces an element. Creates a missing key, and preserves the expiry. Memory must have
   * been freed beforehand, as it is for commands with the "denyoom" flag. Throws OutOfMemory at the
   * memory ceiling.
   */
  set(name: Uint8Array, value: Uint8Array): void {
    const { store } = this.#database;
    const bytes = value.length;
    this.#placed(name, value, ({ pointer, length }) => {
      this.elements();
      const isStored = store.types.modulePut(this.#kind, pointer, length, pointer + length, bytes);
      if (isStored === 0) throw store.outOfMemory();
    });
  }

  /** Removes an element, and the key with its last element. Returns true if the element existed. */
  delete(name: Uint8Array): boolean {
    const { types } = this.#database.store;
    return this.#placed(
      name,
      NOTHING,
      ({ pointer, length }) => this.size !== 0 && types.moduleRemove(pointer, length) !== 0,
    );
  }

  /** Copies a name, followed by a value, into pages of their own. The key may be in scratch memory. */
  #placed<Result>(name: Uint8Array, value: Uint8Array, use: (name: Key) => Result): Result {
    const { store } = this.#database;
    const { kernel, memory } = store;
    // Taking pages can grow linear memory, which detaches its views. No view starts at offset 0,
    // and reading `buffer` is slow.
    const stable = (bytes: Uint8Array) =>
      bytes.byteOffset !== 0 && bytes.buffer === memory.bytes.buffer ? bytes.slice() : bytes;
    const first = stable(name);
    const second = stable(value);
    const bytes = first.length + second.length;
    const pages = Math.floor(bytes / PAGE_BYTES) + 1;
    const start = kernel.takePages(pages, 1) >>> 0;
    if (start === 0) throw store.outOfMemory();
    const pointer = start + (pages * PAGE_BYTES - bytes > SKEW_BYTES ? SKEW_BYTES : 0);
    try {
      memory.bytes.set(first, pointer);
      memory.bytes.set(second, pointer + first.length);
      return use({ pointer, length: first.length });
    } finally {
      kernel.freePages(start, pages);
    }
  }
}

/** Returns the entry of a key, or 0 if there is none. Throws WRONGTYPE for another type. */
export function findOfType(database: Database, key: Key, type: ValueType): Entry {
  const entry = database.find(key);
  if (entry !== 0 && database.valueType(entry) !== type) throw wrongType();
  return entry;
}

/**
 * Returns a view of the value of an entry's element with the empty name, valid until the next write.
 * A type that is replaced as a whole has only this element.
 */
export function unnamedElement({ store }: Database, entry: Entry): Uint8Array | undefined {
  const at = store.types.moduleFind(entry, entry, 0) >>> 0;
  if (at === 0) return undefined;
  const length = store.types.moduleFoundLength() >>> 0;
  store.estimatedWorkMs += length / PARSED_BYTES_PER_MS;
  return store.memory.bytes.subarray(at, at + length);
}

/** The approximate speed at which a command works through such an element. */
export const PARSED_BYTES_PER_MS = 150_000;
