/**
 * Traverses the B-trees of an LMDB file, and checks that all pages are consistent with each other.
 */
import { compareBytes } from "../../../base/compare-bytes.ts";
import {
  BrokenPage,
  CUT_OFF,
  HEAD_BYTES,
  type Header,
  type LmdbPages,
  PAGE_KIND,
  type Tree,
} from "./lmdb-pages.ts";

/** The size of the node header that precedes the key. */
const NODE_BYTES = 8;
/** The size of a reference to an overflow value: first page, transaction and page count. */
const LONG_BYTES = 24;
const IS_LONG = 1;

interface Node {
  /** The offset of the node in its page. */
  readonly at: number;
  readonly end: number;
  readonly key: Uint8Array;
}

/** The range that the keys of a page must lie in. `from` is inclusive and `to` is exclusive. */
interface Bounds {
  readonly from: Uint8Array | undefined;
  readonly to: Uint8Array | undefined;
}

type Found = (key: Uint8Array, value: () => Uint8Array) => void;

/** Throws BrokenPage if the state that `header` describes is damaged. */
export function walk(pages: LmdbPages, header: Header): void {
  new Walk(pages, header, undefined).run();
}

/**
 * Calls `found` for each readable entry, and `broken` for each damaged part. Without `broken`, the
 * first damage is thrown.
 */
export function walkEntries(
  pages: LmdbPages,
  header: Header,
  found: Found,
  broken?: (error: BrokenPage) => void,
): void {
  new Walk(pages, header, broken).readEntries(found);
}

class Walk {
  readonly #pages: LmdbPages;
  readonly #header: Header;
  /** Marks each page that has been seen in a tree or a free list. */
  readonly #met: Uint8Array;
  /** The key comparator of the current tree. */
  #compare = compareBytes;
  #counts = { branches: 0, leaves: 0, longPages: 0, entries: 0 };
  /**
   * Receives errors for damaged parts, which are then skipped. If undefined, the first error is
   * thrown.
   */
  readonly #broken: ((error: BrokenPage) => void) | undefined;

  constructor(pages: LmdbPages, header: Header, broken: ((error: BrokenPage) => void) | undefined) {
    this.#broken = broken;
    this.#pages = pages;
    this.#header = header;
    const { lastPage, at } = header;
    if (!(lastPage >= 1 && lastPage < MOST_PAGES)) throw new BrokenPage(at, "invalid last page");
    this.#met = new Uint8Array(lastPage + 1);
    this.#met.fill(1, 0, 2);
  }

  run(): void {
    const { free, main, transaction, at, lastPage } = this.#header;
    const lists: Uint8Array[] = [];
    // The keys of the free-page tree are transaction IDs.
    this.#compare = (one, other) => this.#numberIn(one) - this.#numberIn(other);
    const newestFree = this.#walkTree(free, (_, value) => lists.push(value()));
    this.#compare = compareBytes;
    const newest = Math.max(
      newestFree,
      this.#walkTree(main, () => {}),
    );
    // Every transaction rewrites the root of at least one tree.
    if (newest !== transaction && transaction > 1) {
      throw new BrokenPage(at, "its header and its pages are from different transactions");
    }
    for (const list of lists) this.#meetFree(list);
    if (this.#met[lastPage] === 0) throw new BrokenPage(at, "invalid last page");
  }

  readEntries(found: Found): void {
    const { root, depth } = this.#header.main;
    if (root === undefined) return;
    this.#try(() => this.#walkPage(root, depth, { from: undefined, to: undefined }, found));
  }

  #try(task: () => void): void {
    try {
      task();
    } catch (error) {
      if (this.#broken === undefined || !(error instanceof BrokenPage)) throw error;
      this.#broken(error);
    }
  }

  /** Checks a tree, and returns the ID of the transaction that wrote its root. */
  #walkTree(tree: Tree, found: Found): number {
    this.#counts = { branches: 0, leaves: 0, longPages: 0, entries: 0 };
    const { root, depth, branches, leaves, longPages, entries } = tree;
    const bounds = { from: undefined, to: undefined };
    const newest = root === undefined ? 0 : this.#walkPage(root, depth, bounds, found);
    const counts = this.#counts;
    const isWhole =
      counts.branches === branches &&
      counts.leaves === leaves &&
      counts.longPages === longPages &&
      counts.entries === entries &&
      (root !== undefined || depth === 0);
    if (!isWhole) throw new BrokenPage(this.#header.at, "its header has wrong page counts");
    return newest;
  }

  #walkPage(number: number, depth: number, bounds: Bounds, found: Found): number {
    const pages = this.#pages;
    const { pageBytes, transaction } = this.#header;
    this.#meet(number, 1);
    const page = pages.page(number);
    const wrong = (what: string) => new BrokenPage(number * pageBytes, what);
    const isLeaf = depth === 1;
    if (pages.u16(page, 18) !== (isLeaf ? PAGE_KIND.leaf : PAGE_KIND.branch) || depth < 1) {
      throw wrong("wrong page type");
    }
    const writtenBy = pages.number(page, 8);
    if (!(writtenBy >= 1 && writtenBy <= transaction)) throw wrong("invalid transaction ID");
    const nodes = this.#nodes(page, isLeaf, wrong);
    if (nodes.length === 0) throw wrong("empty page");
    for (const [place, { key }] of nodes.entries()) {
      // The first key of a branch page is unused.
      if (!isLeaf && place === 0) continue;
      const before = place === 0 || (!isLeaf && place === 1) ? undefined : nodes[place - 1]!.key;
      const isInOrder =
        (before === undefined || this.#compare(before, key) < 0) &&
        (bounds.from === undefined || this.#compare(bounds.from, key) <= 0) &&
        (bounds.to === undefined || this.#compare(key, bounds.to) < 0);
      if (!isInOrder) throw wrong("keys out of order");
    }
    if (isLeaf) {
      this.#counts.leaves++;
      this.#counts.entries += nodes.length;
      for (const node of nodes) this.#try(() => this.#meetValue(page, node, wrong, found));
      return writtenBy;
    }
    this.#counts.branches++;
    for (const [place, { at }] of nodes.entries()) {
      const from = place === 0 ? bounds.from : nodes[place]!.key;
      const to = nodes[place + 1]?.key ?? bounds.to;
      const below = pages.u32(page, at) + pages.u16(page, at + 4) * 2 ** 32;
      this.#try(() => this.#walkPage(below, depth - 1, { from, to }, found));
    }
    return writtenBy;
  }

  /** Returns the nodes of a page, and checks that they are contiguous up to the end of the page. */
  #nodes(page: DataView, isLeaf: boolean, wrong: (what: string) => Error): Node[] {
    const pages = this.#pages;
    const placesEnd = HEAD_BYTES + pages.u16(page, 20);
    const begin = HEAD_BYTES + pages.u16(page, 22);
    if (placesEnd % 2 !== 0 || placesEnd > begin || begin > page.byteLength)
      throw wrong("invalid offset table");
    const nodes: Node[] = [];
    for (let place = HEAD_BYTES; place < placesEnd; place += 2) {
      const at = HEAD_BYTES + pages.u16(page, place);
      if (at < begin || at + NODE_BYTES > page.byteLength) throw wrong("invalid entry offset");
      const flags = pages.u16(page, at + 4);
      const isLong = isLeaf && flags === IS_LONG;
      if (isLeaf && flags !== 0 && !isLong) throw wrong("invalid entry flags");
      const keyBytes = pages.u16(page, at + 6);
      const valueBytes = !isLeaf ? 0 : isLong ? LONG_BYTES : pages.u32(page, at);
      const end = at + NODE_BYTES + keyBytes + valueBytes;
      if (end > page.byteLength) throw wrong("invalid entry length");
      nodes.push({ at, end, key: new Uint8Array(page.buffer, at + NODE_BYTES, keyBytes) });
    }
    let next = begin;
    for (const { at, end } of [...nodes].sort((one, other) => one.at - other.at)) {
      if (at !== next) throw wrong("entries are not contiguous");
      next = end + (end % 2);
    }
    if (next !== page.byteLength) throw wrong("entries are not contiguous");
    return nodes;
  }

  #meetValue(
    page: DataView,
    { at, end, key }: Node,
    wrong: (what: string) => Error,
    found: Found,
  ): void {
    const pages = this.#pages;
    const { pageBytes } = this.#header;
    const valueAt = at + NODE_BYTES + key.length;
    const bytes = pages.u32(page, at);
    if (pages.u16(page, at + 4) !== IS_LONG) {
      found(key, () => new Uint8Array(page.buffer, valueAt, end - valueAt));
      return;
    }
    const number = pages.number(page, valueAt);
    const count = pages.number(page, valueAt + 16);
    if (count * pageBytes < HEAD_BYTES + bytes) throw wrong("invalid overflow value length");
    this.#meet(number, count);
    const head = pages.page(number, HEAD_BYTES);
    const isValue =
      pages.u16(head, 18) === PAGE_KIND.long &&
      pages.u32(head, 20) === count &&
      pages.number(head, 8) === pages.number(page, valueAt + 8);
    if (!isValue) throw new BrokenPage(number * pageBytes, "invalid overflow page");
    if ((number + count) * pageBytes > pages.size) {
      throw new BrokenPage(number * pageBytes, CUT_OFF);
    }
    this.#counts.longPages += count;
    found(key, () => new Uint8Array(pages.read(number * pageBytes + HEAD_BYTES, bytes)!.buffer));
  }

  /**
   * Marks the pages of a free list. The list is a word count followed by entries. An entry is a
   * page number, or a negative run length followed by the first page of the run. Zeros are ignored.
   */
  #meetFree(list: Uint8Array): void {
    const words = Math.floor(list.length / 8);
    const wordAt = (place: number): number =>
      this.#numberIn(list.subarray(place * 8, place * 8 + 8));
    const count = words === 0 ? -1 : wordAt(0);
    if (!(count >= 0 && count < words))
      throw new BrokenPage(this.#header.at, "invalid free page list");
    for (let place = 1; place <= count; place++) {
      const word = wordAt(place);
      if (word > 0) this.#meet(word, 1);
      else if (word < 0) this.#meet(place < count ? wordAt(++place) : 0, -word);
    }
  }

  #meet(number: number, count: number): void {
    const met = this.#met;
    const end = number + count;
    const isThere = number >= 2 && count >= 1 && end <= met.length;
    if (!isThere || met.subarray(number, end).includes(1)) {
      throw new BrokenPage(this.#header.at, `page ${number} is used twice or is out of range`);
    }
    met.fill(1, number, end);
  }

  #numberIn(bytes: Uint8Array): number {
    if (bytes.length !== 8) throw new BrokenPage(this.#header.at, "invalid free page list");
    return this.#pages.number(new DataView(bytes.buffer, bytes.byteOffset, 8), 0);
  }
}

/** The number of pages in a 1 TiB file. */
const MOST_PAGES = 2 ** 28;
