/**
 * The latest changes of a member, for those who follow them at their own pace: frames in pages,
 * within so many bytes. Each has a number, one more than the one before. What is read from where is
 * in a cursor; one whose next change is gone is told so.
 */

import { GAP } from "./change.ts";

const PAGE_BYTES = 64 * 1024;

interface Page {
  /** Number of its first change. */
  readonly first: number;
  readonly bytes: Uint8Array;
  readonly data: DataView;
  length: number;
}

/** Where a change lies. */
export interface ChangePlace {
  /** Its number. */
  readonly next: number;
  /** The page by its number, and the place in it. */
  readonly page: number;
  readonly at: number;
}

/** Where somebody reads: the place of the next change. */
export type ChangeCursor = { -readonly [Name in keyof ChangePlace]: ChangePlace[Name] };

export class ChangeLog {
  readonly #maxBytes: () => number;
  #pages: Page[] = [];
  /** Pages that were let go. */
  #gone = 0;
  #bytes = 0;
  #end = 0;

  /** `maxBytes`: of all pages. */
  constructor(maxBytes: () => number) {
    this.#maxBytes = maxBytes;
  }

  /** Number of the next change that comes. */
  get end(): number {
    return this.#end;
  }

  /** Number of the oldest one that is there; the end where there is none. */
  get oldest(): number {
    return this.#pages[0]?.first ?? this.#end;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Takes a copy of a frame, the oldest go where there is no room for it; of one that is longer
   * than all room, GAP.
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

  /** Reads from the change with this number on; undefined: it is gone, or was never there. */
  from(number: number): ChangeCursor | undefined {
    if (number < this.oldest || number > this.#end) return undefined;
    const after = this.#pages.findIndex(({ first }) => first > number);
    const index = (after === -1 ? this.#pages.length : after) - 1;
    if (index === -1) return this.atEnd();
    const cursor = { next: this.#pages[index]!.first, page: this.#gone + index, at: 0 };
    while (cursor.next < number) this.read(cursor);
    return cursor;
  }

  /** Reads what comes from now on. */
  atEnd(): ChangeCursor {
    const page = this.#gone + Math.max(0, this.#pages.length - 1);
    return { next: this.#end, page, at: this.#pages.at(-1)?.length ?? 0 };
  }

  /** Whether the next change of a cursor is gone. */
  isLost(cursor: ChangePlace): boolean {
    return cursor.next < this.oldest;
  }

  /**
   * The next change, until more are added; undefined: there is none yet. Only for a cursor that is
   * not lost.
   */
  read(cursor: ChangeCursor): Uint8Array | undefined {
    if (cursor.next === this.#end) return undefined;
    // The page that it has read to its end may be gone.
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
