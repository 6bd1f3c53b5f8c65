/**
 * A bounded log of a member's most recent changes, which followers read at their own pace. The log
 * stores frames in pages and numbers them consecutively. Each reader has a cursor, and can detect
 * that its next change has been discarded.
 */

import { GAP } from "./change.ts";

const PAGE_BYTES = 64 * 1024;

interface Page {
  /** The number of the page's first change. */
  readonly first: number;
  readonly bytes: Uint8Array;
  readonly data: DataView;
  length: number;
}

/** The location of a change in the log. */
export interface ChangePlace {
  /** The number of the change. */
  readonly next: number;
  /** The number of the page, and the byte offset within it. */
  readonly page: number;
  readonly at: number;
}

/** A reader's position: the location of its next change. */
export type ChangeCursor = { -readonly [Name in keyof ChangePlace]: ChangePlace[Name] };

export class ChangeLog {
  readonly #maxBytes: () => number;
  #pages: Page[] = [];
  /** The number of pages that have been discarded. */
  #gone = 0;
  #bytes = 0;
  #end = 0;

  /** `maxBytes` returns the limit for all pages together. */
  constructor(maxBytes: () => number) {
    this.#maxBytes = maxBytes;
  }

  /** The number that the next change will get. */
  get end(): number {
    return this.#end;
  }

  /** The number of the oldest stored change. Equal to `end` if the log is empty. */
  get oldest(): number {
    return this.#pages[0]?.first ?? this.#end;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Appends a copy of a frame, and discards the oldest pages if necessary. A frame that is larger
   * than the whole log is replaced by GAP.
   */
  add(frame: Uint8Array): void {
    if (frame.length > this.#maxBytes()) {
      this.add(GAP);
      return;
    }
    let page = this.#pages.at(-1);
    if (page === undefined || page.bytes.length - page.length < frame.length) {
      page = this.#addPage(frame.length);
    }
    page.bytes.set(frame, page.length);
    page.length += frame.length;
    this.#end++;
  }

  /**
   * Returns a cursor at the change with this number, or undefined if that change has been discarded
   * or never existed.
   */
  from(number: number): ChangeCursor | undefined {
    if (number < this.oldest || number > this.#end) return undefined;
    if (number === this.#end) return this.atEnd();
    const index = this.#pages.findLastIndex(({ first }) => first <= number);
    const { first, data } = this.#pages[index]!;
    let at = 0;
    for (let skipped = first; skipped < number; skipped++) at += data.getUint32(at, true);
    return { next: number, page: this.#gone + index, at };
  }

  /** Returns a cursor after the last change. */
  atEnd(): ChangeCursor {
    const page = this.#gone + Math.max(0, this.#pages.length - 1);
    return { next: this.#end, page, at: this.#pages.at(-1)?.length ?? 0 };
  }

  /** Returns true if a cursor's next change has been discarded. */
  isLost(cursor: ChangePlace): boolean {
    return cursor.next < this.oldest;
  }

  /**
   * Returns the next change and advances the cursor, or returns undefined at the end of the log.
   * The bytes are valid until the next add(). The cursor must not be lost.
   */
  read(cursor: ChangeCursor): Uint8Array | undefined {
    if (cursor.next === this.#end) return undefined;
    // The page that the cursor has finished may have been discarded.
    if (cursor.page < this.#gone || cursor.at === this.#pages[cursor.page - this.#gone]!.length) {
      cursor.page++;
      cursor.at = 0;
    }
    const page = this.#pages[cursor.page - this.#gone]!;
    const { at } = cursor;
    const length = page.data.getUint32(at, true);
    cursor.at += length;
    cursor.next++;
    return page.bytes.subarray(at, at + length);
  }

  #addPage(needed: number): Page {
    const bytes = new Uint8Array(Math.max(needed, Math.min(PAGE_BYTES, this.#maxBytes())));
    while (this.#pages.length !== 0 && this.#bytes + bytes.length > this.#maxBytes()) {
      this.#bytes -= this.#pages.shift()!.bytes.length;
      this.#gone++;
    }
    const page = { first: this.#end, bytes, data: new DataView(bytes.buffer), length: 0 };
    this.#pages.push(page);
    this.#bytes += bytes.length;
    return page;
  }
}
