// Read access to the kernel's collections for host commands. Host commands write by running kernel
// commands: see commands/kernel-words.ts.

import { latin1, writeLatin1 } from "../base/latin1.ts";
import { COPIED_AT } from "../base/layouts/collections.ts";
import type { Arguments } from "./arguments.ts";
import { KIND, type TypesKernelExports } from "./kernel/kernel-types.ts";
import type { Key, Table } from "./table.ts";

/**
 * A copy of one element. An element of a set or list has only a name. In a sorted set, the value is
 * the score (8 bytes).
 */
export interface Element {
  readonly name: Uint8Array<ArrayBuffer>;
  readonly value: Uint8Array<ArrayBuffer>;
}

/** A member with its score, 1 in a set. The name has one character per byte. */
export type Member = [name: string, score: number];

/** Receives the start and end of a name in linear memory. The value or score follows the name. */
type NameTest = (memory: Views, from: number, to: number) => boolean;

const PAGE_BYTES = 65536;
const FIRST_PAGES = 16;
/** The bytes that the kernel writes for an element in addition to its name and value. */
const AROUND_BYTES = 12;
const SCORE_BYTES = 8;

/** The collection that is open in the kernel. Valid until the next write or the next open. */
export class OpenElements {
  readonly #store: Table;
  readonly #kernel: TypesKernelExports;
  /** One of KIND, or 0 if the key does not exist. */
  readonly kind: number;
  readonly size: number;

  constructor(store: Table, kind: number, size: number) {
    this.#store = store;
    this.#kernel = store.types;
    this.kind = kind;
    this.size = size;
  }

  /** Returns up to `count` elements in order, starting at `rank`. */
  read(rank: number, count: number): Element[] {
    return this.readAs(rank, count, copied);
  }

  /** Like read(), but stops after about a megabyte. It returns at least one element. */
  readSome(rank: number, count: number): Element[] {
    return this.#written(
      (to, room) => this.#kernel.collectionRead(rank, count, to, room, 1),
      copied,
    );
  }

  /** Like read(), but returns only the names, with one character per byte. */
  names(rank: number, count: number): string[] {
    return this.readAs(rank, count, nameAt);
  }

  /** Like read(), but returns the members of a set or sorted set with their scores. */
  members(rank: number, count: number): Member[] {
    return this.readAs(rank, count, memberAt);
  }

  /** Like read(), but returns only the elements that `accepts` selects. */
  filter(rank: number, count: number, accepts: NameTest): Element[] {
    return this.#filter(rank, count, accepts, copied);
  }

  /** Like members(), but returns only the members that `accepts` selects. */
  someMembers(rank: number, count: number, accepts: NameTest): Member[] {
    return this.#filter(rank, count, accepts, memberAt);
  }

  /** Returns the element with a rank in the stored order, without sorting an intset. */
  at(rank: number): Element {
    return this.#written(
      (to, room) => this.#kernel.collectionRead(rank, 1, to, room, 0),
      copied,
    )[0]!;
  }

  /** Finds an element by a name that is in linear memory. */
  find(name: Key): Element | undefined {
    return this.findAs(name, copied);
  }

  /** Like find(), but decodes the element in linear memory instead of copying it. */
  findAs<Item>({ pointer, length }: Key, decode: Decoder<Item>): Item | undefined {
    if (this.size === 0) return undefined;
    return this.#written(
      (to, room) => this.#kernel.collectionFind(pointer, length, to, room),
      decode,
    )[0];
  }

  /** Returns a close lower bound of the bytes in the hash fields named from argument `first` on. */
  valueBytes(args: Arguments, first: number): number {
    let bytes = 0;
    for (let i = first; i < args.length && this.size !== 0; i++) {
      // Given no output space, the kernel reports the size of the element instead of copying it.
      this.#kernel.collectionFind(args.pointer(i), args.size(i), 0, 0);
      bytes += Math.max(0, (this.#kernel.collectionNeeds() >>> 0) - args.size(i) - AROUND_BYTES);
    }
    return bytes;
  }

  /**
   * Returns the scores of the named members of a set or sorted set, with undefined for each missing
   * member.
   */
  scores(names: readonly string[]): (number | undefined)[] {
    if (this.size === 0 || names.length === 0) return names.map(() => undefined);
    const { kernel, memory } = this.#store;
    let longest = 0;
    for (const { length } of names) longest = Math.max(longest, length);
    const room = AROUND_BYTES + longest + SCORE_BYTES;
    const pages = Math.ceil((room + longest) / PAGE_BYTES);
    const area = kernel.takePages(pages, 1) >>> 0;
    if (area === 0) throw this.#store.outOfMemory();
    try {
      const { bytes, data } = memory;
      const at = area + room;
      return names.map((name) => {
        writeLatin1(bytes, at, name);
        if (this.#kernel.collectionFind(at, name.length, area, room) === 0) return undefined;
        return this.kind === KIND.zset
          ? data.getFloat64(area + COPIED_AT.name + name.length, true)
          : 1;
      });
    } finally {
      kernel.freePages(area, pages);
    }
  }

  /**
   * Performs one step of a client's scan. Visits a few elements, and returns their number and the
   * next cursor, which is below 2^32, and 0 at the end.
   */
  step(cursor: number, visit: Decoder<void>): { readonly count: number; readonly next: number } {
    let next = 0;
    const { length: count } = this.#written((to, room) => {
      next = this.#kernel.collectionStep(cursor, to, room) >>> 0;
      // A step cannot resume in its middle, so it is repeated with a larger area.
      return this.#kernel.collectionNeeds() === 0 ? this.#kernel.collectionStepped() : 0;
    }, visit);
    return { count, next };
  }

  #filter<Item>(rank: number, count: number, accepts: NameTest, decode: Decoder<Item>): Item[] {
    const items = this.readAs(rank, count, (memory, name, value, end) =>
      accepts(memory, name, value) ? decode(memory, name, value, end) : undefined,
    );
    return items.filter((element) => element !== undefined);
  }

  /** Like read(), but decodes the elements in linear memory instead of copying them. */
  readAs<Item>(rank: number, count: number, decode: Decoder<Item>): Item[] {
    const items: Item[] = [];
    while (items.length < count && rank + items.length < this.size) {
      const from = rank + items.length;
      const left = count - items.length;
      const some = this.#written(
        (to, room) => this.#kernel.collectionRead(from, left, to, room, 1),
        decode,
      );
      if (items.length === 0 && some.length === Math.min(count, this.size - rank)) return some;
      for (const one of some) items.push(one);
    }
    return items;
  }

  /** Calls `write` with a large enough area, and converts each written element with `decode`. */
  #written<Item>(write: (to: number, room: number) => number, decode: Decoder<Item>): Item[] {
    const { kernel, memory } = this.#store;
    let wanted = this.#store.isSmall ? 1 : FIRST_PAGES;
    for (;;) {
      const pages = wanted;
      const area = kernel.takePages(pages, 1) >>> 0;
      if (area === 0) throw this.#store.outOfMemory();
      try {
        const count = write(area, pages * PAGE_BYTES) >>> 0;
        const needed = this.#kernel.collectionNeeds() >>> 0;
        if (needed === 0 || count !== 0) return decodeAll(memory, area, count, decode);
        wanted = Math.max(pages * 2, Math.ceil(needed / PAGE_BYTES) + 1);
      } finally {
        kernel.freePages(area, pages);
      }
    }
  }
}

/** The value at a key. Valid until the next write. */
export class Elements extends OpenElements {
  /** Opens the value at a key. The kind is 0 if the key does not exist. */
  constructor(store: Table, database: number, key: Key) {
    const kernel = store.types;
    const kind = kernel.collectionOpen(database, key.pointer, key.length);
    const isCollection = kind !== 0 && kind !== KIND.string;
    super(store, kind, isCollection ? kernel.collectionSize() >>> 0 : 0);
  }
}

/** The current views of linear memory. */
export type Views = Pick<Table["memory"], "bytes" | "data">;
/**
 * Converts an element, given the addresses of its name, its value and its end. It must not call the
 * kernel.
 */
export type Decoder<Item> = (memory: Views, name: number, value: number, end: number) => Item;

export const nameAt: Decoder<string> = ({ bytes }, name, value) =>
  latin1(bytes, name, value - name);

const copied: Decoder<Element> = ({ bytes }, name, value, end) => ({
  name: bytes.slice(name, value),
  value: bytes.slice(value, end),
});

const memberAt: Decoder<Member> = ({ bytes, data }, name, value, end) => [
  latin1(bytes, name, value - name),
  end === value ? 1 : data.getFloat64(value, true),
];

/** Decodes `count` elements that the kernel has written at an address. */
export function decodeAll<Item>(
  memory: Views,
  from: number,
  count: number,
  decode: Decoder<Item>,
): Item[] {
  const { bytes, data } = memory;
  const views = { bytes, data };
  const items = new Array<Item>(count);
  let at = from;
  for (let i = 0; i < count; i++) {
    const name = at + COPIED_AT.name;
    const value = name + data.getUint32(at, true);
    const end = value + data.getUint32(at + COPIED_AT.valueLength, true);
    at = from + Math.ceil((end - from) / 4) * 4;
    items[i] = decode(views, name, value, end);
  }
  return items;
}
