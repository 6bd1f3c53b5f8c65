/** An ordered map with byte strings as keys. It is divided into pages, so a change moves little. */
import { compareBytes } from "../../base/compare-bytes.ts";

const MAX_PAGE_RECORDS = 512;

export class SortedRecords<Item extends { readonly key: Uint8Array }> {
  /** No page is empty. */
  readonly #pages: Item[][] = [];

  get(key: Uint8Array): Item | undefined {
    const [page, at] = this.#placeOf(key);
    const item = this.#pages[page]?.[at];
    return item !== undefined && compareBytes(item.key, key) === 0 ? item : undefined;
  }

  /** Yields the records from `key` on. The map must not change meanwhile. */
  *from(key: Uint8Array): Generator<Item> {
    for (let [page, at] = this.#placeOf(key); page < this.#pages.length; page++, at = 0) {
      const items = this.#pages[page]!;
      for (; at < items.length; at++) yield items[at]!;
    }
  }

  /** Returns the record that was replaced, if any. */
  put(item: Item): Item | undefined {
    const [page, at] = this.#placeOf(item.key);
    this.#pages[page] ??= [];
    const items = this.#pages[page];
    const isThere = at < items.length && compareBytes(items[at]!.key, item.key) === 0;
    const [replaced] = items.splice(at, isThere ? 1 : 0, item);
    if (items.length > MAX_PAGE_RECORDS) {
      this.#pages.splice(page + 1, 0, items.splice(MAX_PAGE_RECORDS / 2));
    }
    return replaced;
  }

  /** Removes and returns the records from `from` (inclusive) to `to` (exclusive). */
  clear(from: Uint8Array, to: Uint8Array): Item[] {
    const removed: Item[] = [];
    for (;;) {
      const [page, at] = this.#placeOf(from);
      const items = this.#pages[page] ?? [];
      const end = firstWhere(items.length, (index) => compareBytes(items[index]!.key, to) >= 0);
      if (end <= at) return removed;
      removed.push(...items.splice(at, end - at));
      if (items.length === 0) this.#pages.splice(page, 1);
    }
  }

  /** Returns the position at which a key is stored or would be inserted. */
  #placeOf(key: Uint8Array): [page: number, at: number] {
    const pages = this.#pages;
    const isReached = (item: Item) => compareBytes(item.key, key) >= 0;
    const page = firstWhere(pages.length - 1, (index) => isReached(pages[index]!.at(-1)!));
    const items = pages[page] ?? [];
    return [page, firstWhere(items.length, (index) => isReached(items[index]!))];
  }
}

/** Returns the first index that passes the test, or `end`. All later indexes must pass too. */
function firstWhere(end: number, passes: (index: number) => boolean): number {
  let low = 0;
  for (let high = end; low < high;) {
    const middle = (low + high) >>> 1;
    if (passes(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
